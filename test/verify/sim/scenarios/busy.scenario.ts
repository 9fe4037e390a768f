/**
 * Busy is not dead: the cluster waits for a node whose watchdog sends notices, but only so long, and only while they
 * come.
 */
import {makeBusy, sendFalseNotices} from '../../../../src/verify/sim/faults/busy.ts'
import {OPTIONS} from './batches.scenario.ts'
import {Route} from './route.ts'
import {VERBS} from './words.ts'
import {BUSY_MS_MAX, HEARTBEAT_MS} from '../../../../src/constants.ts'
import {BUSY_NOTICE} from '../../../../src/core/cluster/peer/stalls.ts'
import {ERR_OUTCOME_UNKNOWN, ERR_SPENT} from '../../../../src/protocol/kvbatch.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'

/** A lease, and the time to agree. */
const FAILOVER_MS = 900
/** Few requests, because these scenarios are long. */
const THREE = {nodes: 3, pace: 100}

function follower(stage: Stage): number {
  return (stage.leader + 1) % stage.sim.options.nodes
}

function isDown(stage: Stage, i: number): boolean {
  return stage.member(i)?.isDown === true
}

/** Waits, and demands that no node is declared down meanwhile. */
function* allStayUp(stage: Stage, ms: number): Script {
  const until = stage.now + ms
  const isAnyDown = (): boolean => stage.map.members.some((member) => member?.isDown)
  yield stage.until(`${ms} ms later`, () => stage.now >= until || isAnyDown(), 2 * ms)
  yield stage.must('no node is down', () => !isAnyDown(), 0)
}

function failsOver(stage: Stage, i: number, withinMs: number): Step {
  return stage.must('it is declared down', () => isDown(stage, i), withinMs)
}

function* busyAndBack(stage: Stage, i: number, ms: number, isMidTurn = false): Script {
  const restore = makeBusy(stage.sim, stage.node(i), isMidTurn)
  yield* allStayUp(stage, ms)
  restore()
  yield* allStayUp(stage, 1_500)
  yield stage.must('it has a lease', () => stage.node(i).cluster.hasLease, 0)
}

/**
 * A slow master can be declared down just as a short stall begins. Here only the entry node gets the notices, so that
 * the leader does not wait.
 */
function* downInShortStall(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const [master, entry] = [route.node(route.master), route.node(route.entry)]
  route.requests.isMute = true
  route.client.send('GET open', 'INCR n')
  stage.lose(route.master, 'pause')
  for (let ms = 0; ms < 2 * FAILOVER_MS; ms += HEARTBEAT_MS) {
    entry.receive(master.id, master.incarnation, BUSY_NOTICE)
    yield stage.wait(HEARTBEAT_MS)
  }
  yield* route.client.expect('1', 1)
}

function* downInLongStall(stage: Stage): Script {
  const route = yield* Route.open(stage)
  makeBusy(stage.sim, route.node(route.master))
  route.client.send('GET open', 'INCR n')
  yield* allStayUp(stage, BUSY_MS_MAX)
  yield* route.client.expect(ERR_OUTCOME_UNKNOWN, ERR_SPENT)
}

export const busy: readonly Scenario[] = [
  {name: 'requests run again if their master is down after a short stall', options: OPTIONS, script: downInShortStall},
  {name: 'requests do not run again if their master was busy for 10 s', options: OPTIONS, script: downInLongStall},
  {
    name: 'a node is busy for 2.5 s in a request, and the cluster map does not change',
    options: {nodes: 3},
    *script(stage) {
      const {revision} = stage.map
      yield* busyAndBack(stage, follower(stage), 2_500, true)
      yield stage.must('the cluster map is unchanged', () => stage.map.revision === revision, 0)
    },
  },
  ...[2, 3].flatMap((nodes) =>
    [true, false].map((isLeader) => ({
      name: `${isLeader ? 'the leader' : 'a follower'} of ${nodes} is busy for 10 s without a failover`,
      options: {...THREE, nodes},
      script: (stage: Stage) => busyAndBack(stage, isLeader ? stage.leader : follower(stage), BUSY_MS_MAX),
    })),
  ),
  {
    name: 'writes wait at most about 3 s for a busy replica',
    *script(stage) {
      const {bucket, source, copies} = stage.cast()
      const replica = copies[0]!
      const link = stage.node(source).cluster.links.ofMember(stage.slot(replica))!
      yield stage.until('it owes no acknowledgement', () => link.unackedRecords === 0)
      yield stage.until('a write is on its way to it', () => link.unackedRecords > 0)
      makeBusy(stage.sim, stage.node(replica))
      yield stage.must('it is out of sync', () => !stage.map.isInSync(bucket, stage.slot(replica)), 3_200)
      yield stage.must('it is not down', () => !isDown(stage, replica), 0)
    },
  },
  {
    name: 'a write does not wait another 3 s for a replica that has long been busy',
    options: OPTIONS,
    *script(stage) {
      const route = yield* Route.open(stage)
      yield stage.wait(1_000)
      const restore = makeBusy(stage.sim, stage.node(route.replica))
      yield stage.wait(4_000)
      const sentAt = stage.now
      yield* route.client.call('SET k v', 'OK')
      yield stage.must('the write took less than 0.5 s', () => stage.now - sentAt < 500, 0)
      restore()
    },
  },
  {
    name: 'a node that stays busy is declared down after 10 s',
    options: THREE,
    *script(stage) {
      const i = follower(stage)
      makeBusy(stage.sim, stage.node(i))
      yield* allStayUp(stage, BUSY_MS_MAX)
      yield failsOver(stage, i, FAILOVER_MS)
    },
  },
  ...(['kill', 'cut'] as const).map((loss) => ({
    name: `a busy node ${VERBS[loss]}, and fails over as fast as any other`,
    options: THREE,
    *script(stage: Stage) {
      const i = follower(stage)
      makeBusy(stage.sim, stage.node(i))
      yield* allStayUp(stage, 2_000)
      stage.lose(i, loss)
      yield failsOver(stage, i, FAILOVER_MS)
    },
  })),
  {
    name: 'a busy node does not delay the failover of a dead one',
    options: {nodes: 5, replicas: 2, keys: 8},
    *script(stage) {
      const {source, copies} = stage.cast()
      makeBusy(stage.sim, stage.node(copies[0]!))
      stage.lose(source, 'kill')
      yield failsOver(stage, source, FAILOVER_MS)
    },
  },
  ...(['kill', 'cut'] as const).map((loss) => ({
    name: `a node ${VERBS[loss]}, and false notices delay its failover by at most 10 s`,
    options: THREE,
    *script(stage: Stage) {
      const i = follower(stage)
      const stop = sendFalseNotices(stage.sim, stage.node(i))
      stage.lose(i, loss)
      yield* allStayUp(stage, BUSY_MS_MAX)
      yield failsOver(stage, i, FAILOVER_MS)
      stop()
    },
  })),
]
