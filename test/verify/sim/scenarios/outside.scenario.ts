/**
 * The batch of a sender outside the cluster runs once, whether the sender loses its own node or the master behind it.
 */
import {ERR_SPENT, ERR_OUTCOME_UNKNOWN, HELLO_REQUEST} from '../../../../src/protocol/kvbatch.ts'
import {encode} from '../../../../src/verify/sim/sim-client.ts'
import {JOBS, LARGE, LONG, OPTIONS, SHORT, type Case} from './batches.scenario.ts'
import {Route, SETTLE_MS, type Lines} from './route.ts'
import {Line, Sender} from './sender.ts'
import {AWAY_MS} from './words.ts'
import type {StandaloneNode} from '../../../../src/verify/sim/standalone/standalone-node.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'
import type {Reply} from '../../../../src/verify/workload/types.ts'

/** The node that the sender is connected to at first. */
type Place = 'master' | 'entry'
const PLACES = ['master', 'entry'] as const

function* open(stage: Stage, place: Place, setup: Lines = []): Generator<Step, [Route, Sender], void> {
  const isWatched = setup[0] === 'WATCH n'
  const route = yield* Route.open(stage, isWatched ? [] : setup)
  const sender = new Sender(route)
  yield* sender.connect(route[place])
  if (isWatched) {
    sender.send('WATCH n')
    yield* sender.expect('OK')
    sender.flags = {isWatchLost: false}
  }
  return [route, sender]
}

function* settle({stage, master}: Route): Script {
  yield stage.wait(SETTLE_MS)
  yield stage.until('no job runs', () => !stage.node(master).engine.parking.hasJobs)
  yield stage.wait(SETTLE_MS)
}

/** `lost`: the sender's own node dies, or the master behind it does, before the replies reach the sender. */
function* lose(stage: Stage, one: Case, lost: Place | 'master behind'): Script {
  const [route, sender] = yield* open(stage, lost === 'master' ? lost : 'entry', one.setup)
  // A transaction travels alone.
  const isSplit = one.lines.indexOf('MULTI') > 0
  if (isSplit) {
    sender.send(one.lines[0]!)
    yield* sender.expect(1)
  }
  route.replies.isMute = lost === 'master behind'
  sender.send(...one.lines.slice(Number(isSplit)))
  yield* settle(route)
  stage.lose(lost === 'entry' ? route.entry : route.master, 'kill')
  if (lost !== 'master behind') {
    yield* sender.connect(lost === 'entry' ? route.master : route.entry)
    sender.send()
  }
  yield* sender.expect(...one.replies)
  yield* route.connect(route.replica).call(...one.check)
}

/** The second attempt changes nothing, so that no receipt tells the next master of it. */
function* lateOriginal(stage: Stage, place: Place): Script {
  const [route, sender] = yield* open(stage, place, ['SET taken other'])
  const {line} = sender
  sender.take(['SETNX taken late'])
  const original = sender.attempt()
  yield* sender.connect(route.replica)
  sender.send()
  yield* sender.expect(0)
  yield* route.client.call('DEL taken', 1)
  line.write(original)
  yield stage.until('the original is handed back', () => line.replies.length === 1)
  yield* route.moveTo(route.replica)
  yield stage.wait(SETTLE_MS)
  line.write(original)
  yield stage.until('the next master has handed it back too', () => line.replies.length === 2)
  yield* route.client.call('GET taken', null)
}

/** If the node put the element back, the sender would get it from the receipt as well. */
function* popForClosedConnection(stage: Stage, place: Place): Script {
  const [route, sender] = yield* open(stage, place)
  const {line} = sender
  sender.send('BLPOP q 0')
  yield stage.wait(SETTLE_MS)
  const {replies} = route
  replies.isStalled = true
  yield* route.connect(route.master).call('RPUSH q job', 1)
  line.destroy()
  replies.isStalled = false
  yield stage.wait(SETTLE_MS)
  yield* sender.connect(route.replica)
  sender.send()
  yield* sender.expect(['q', 'job'])
  yield* route.client.call('LLEN q', 0)
}

function* blockedTwice(stage: Stage, place: Place): Script {
  const [route, sender] = yield* open(stage, place)
  sender.send('BLPOP q 0')
  yield stage.wait(SETTLE_MS)
  yield* sender.connect(route.replica)
  sender.send()
  yield stage.wait(SETTLE_MS)
  yield* route.client.call('RPUSH q a b', 2)
  yield* sender.expect(['q', 'a'])
  yield* route.client.call('LLEN q', 1)
}

function* blockedDuringMove(stage: Stage, place: Place): Script {
  const [route, sender] = yield* open(stage, place)
  sender.send('BLPOP q 0')
  yield stage.wait(SETTLE_MS)
  yield* route.moveTo(route.replica)
  yield* route.client.call('RPUSH q a b', 2)
  yield* sender.expect(['q', 'a'])
  yield* route.client.call('LLEN q', 1)
}

/** The entry comes between two attempts, and `$` would have missed it. */
function* readFromNow(stage: Stage, place: Place): Script {
  const [route, sender] = yield* open(stage, place, ['XADD s 1-1 f old'])
  sender.send('XREAD BLOCK 0 STREAMS s $')
  yield stage.until('it is handed back', () => sender.line.replies.length === 1)
  yield* route.client.call('XADD s 2-1 f new', '2-1')
  yield* sender.expect([['s', [['2-1', ['f', 'new']]]]])
}

function* swapBetweenAttempts(stage: Stage, place: Place, hasRun: boolean): Script {
  const [route, sender] = yield* open(stage, 'entry')
  const other = route.database === 0 ? 1 : 0
  route.requests.isMute = !hasRun
  sender.send('INCR n')
  yield stage.wait(SETTLE_MS)
  yield* route.connect(route.replica).call(`SWAPDB ${route.database} ${other}`, 'OK')
  yield stage.wait(SETTLE_MS)
  yield* sender.connect(place === 'master' ? route.master : route.replica)
  sender.send()
  yield* sender.expect(1)
  yield* route.connect(route.replica).call('GET n', hasRun ? null : '1')
  yield* route.connect(route.replica, other).call('GET n', hasRun ? '1' : null)
}

function* longReadBeforeWrite(stage: Stage, place: Place): Script {
  const [route, sender] = yield* open(stage, place, [['SET', 'data', LARGE]])
  sender.send('INCR n', 'GET data', 'INCR n', 'GET n')
  yield* sender.expect(1, LARGE, 2, '2')
  yield stage.must('the batch was split', () => sender.reasons.join() === 'unserved', 0)
  yield* route.client.call('GET n', '2')
}

/** A read without a header follows a batch that has ended early at the master. */
function* otherRequestsInBatch(stage: Stage, place: Place): Script {
  const [, sender] = yield* open(stage, place)
  const {line} = sender
  sender.send('INCR n', 'PING', 'INCR n', 'NOSUCH', 'GET', 'INCR n')
  const unknown = "ERR unknown command 'NOSUCH', with args beginning with: "
  yield* sender.expect(1, 'PONG', 2, unknown, "ERR wrong number of arguments for 'get' command", 3)
  sender.send('INCR n', 'PING')
  line.write(encode(['GET', 'n']))
  yield stage.must('the read is answered', () => line.replies.at(-1) === '4', SETTLE_MS)
}

function* publishInDoubt(stage: Stage): Script {
  const [route, sender] = yield* open(stage, 'master')
  sender.send('MULTI', 'PUBLISH news hello', 'EXEC')
  yield stage.wait(SETTLE_MS)
  yield* sender.connect(route.entry)
  sender.send()
  yield* sender.expect(ERR_OUTCOME_UNKNOWN)
}

/** No attempt arrives, as if each had killed its master before it was replicated. */
function* twoMastersDie(stage: Stage): Script {
  const [route, sender] = yield* open(stage, 'master')
  const {bucket} = route
  sender.take(['INCR n'])
  for (let deaths = 0; deaths < 2; deaths++) {
    const master = [route.master, route.replica][deaths]!
    sender.attempt()
    stage.lose(master, 'kill')
    yield stage.until('another node serves', () => stage.isServedWithout(bucket, [route.master, master]))
    yield stage.wait(AWAY_MS)
    yield stage.until('there is a new replica', () => stage.map.copyCount(bucket) === 2)
    yield* sender.connect(route.entry)
    sender.send()
    if (deaths === 0) yield* sender.readAttempt()
  }
  yield* sender.expect(ERR_SPENT)
  yield* route.client.call('GET n', null)
}

/** Like `twoMastersDie`, but each master is only cut off and comes back. No attempt arrives until the last is lost. */
function* mastersReturn(stage: Stage, lossCount: number, reply: Reply): Script {
  const [route, sender] = yield* open(stage, 'master')
  const {bucket} = route
  sender.take(['INCR n'])
  for (let losses = 1; losses <= lossCount; losses++) {
    const master = stage.nodeOf(stage.map.master[bucket]!)
    sender.attempt()
    const heal = stage.lose(master, 'cut')
    yield stage.until('another node serves', () => stage.isServedWithout(bucket, [master]))
    heal()
    yield stage.until('the master is back', () => !stage.member(master)!.isDown)
    yield stage.wait(AWAY_MS)
    yield stage.until('there is a new replica', () => stage.map.copyCount(bucket) === 2)
    yield* sender.connect(route.entry)
    sender.send()
    if (losses < lossCount) yield* sender.readAttempt()
  }
  yield* sender.expect(reply)
  yield* route.client.call('GET n', reply === ERR_SPENT ? null : '1')
}

/**
 * The sender's stamp is older than the master, so after a lost connection that master looks like a successor. Then it
 * dies, which is the only failure that the request outlives.
 */
function* oldStamp(stage: Stage, isEarlierKilled: boolean): Script {
  const [route, sender] = yield* open(stage, 'entry')
  const {bucket, master, replica} = route
  if (isEarlierKilled) {
    stage.lose(master, 'kill')
    yield stage.until('the replica serves', () => stage.isServedWithout(bucket, [master]))
  } else yield* route.moveTo(replica)
  yield stage.wait(AWAY_MS)
  yield stage.until('there is a new replica', () => stage.map.copyCount(bucket) === 2)
  sender.take(['INCR n'])
  sender.attempt()
  yield* sender.connect(route.entry)
  sender.send()
  yield* sender.readAttempt()
  yield stage.must('the stamp was stale', () => sender.reasons.join() === 'stale', 0)
  sender.attempt()
  stage.lose(replica, 'kill')
  yield stage.until('a third node serves', () => stage.isServedWithout(bucket, [replica]))
  yield* sender.connect(route.entry)
  sender.send()
  yield* sender.expect(1)
}

function* scriptAtStop(stage: Stage, place: Place): Script {
  const [route, sender] = yield* open(stage, place)
  const node = route.node(route.master)
  node.turn(() => node.engine.release(true))
  sender.send("EVAL return(redis.call('incr',KEYS[1])) 1 n")
  yield* sender.readAttempt()
  stage.lose(route.master, 'kill')
  yield* sender.connect(route.entry)
  sender.send()
  yield* sender.expect(1)
}

/** If `isPausedFirst`, the transaction arrives while the node still saves its data, and waits until the save ends. */
function* transactionThroughStoppingNode(stage: Stage, isPausedFirst: boolean): Script {
  const [route, sender] = yield* open(stage, 'master')
  sender.send('MULTI', 'INCR n', 'EXEC')
  yield* settle(route)
  yield* sender.connect(route.entry)
  const node = route.node(route.entry)
  node.turn(() => (isPausedFirst ? node.engine.pause.forStop() : node.engine.release(true)))
  sender.send()
  if (isPausedFirst) {
    yield stage.wait(SETTLE_MS)
    node.turn(() => node.engine.release(true))
  }
  yield* sender.readAttempt()
  yield stage.must('it is handed back', () => sender.reasons.join() === 'back', 0)
  stage.lose(route.entry, 'kill')
  yield* sender.connect(route.master)
  sender.send()
  yield* sender.expect([1])
}

const OF_PLACE: Readonly<Record<string, (stage: Stage, place: Place) => Script>> = {
  'a late original runs at no master': lateOriginal,
  'the node does not put back what it has popped for a sender': popForClosedConnection,
  'a later attempt takes the place of one that is blocked': blockedTwice,
  'a blocked request follows its database': blockedDuringMove,
  'a node that is about to exit hands a script back': scriptAtStop,
  'XREAD gets ids in place of $': readFromNow,
  'a write behind a long read begins a new batch': longReadBeforeWrite,
  'requests without a receipt end the batch': otherRequestsInBatch,
  'SWAPDB comes after an attempt that has run': (stage, place) => swapBetweenAttempts(stage, place, true),
  'SWAPDB comes after an attempt that has not run': (stage, place) => swapBetweenAttempts(stage, place, false),
}

/** As a node with a new disk is while the cluster has no leader. */
function* helloBeforeJoin(stage: Stage): Script {
  const joiner = stage.sim.ids.length
  stage.begin(joiner)
  const line = new Line(stage.node(joiner) as StandaloneNode, 0)
  line.write(HELLO_REQUEST)
  yield stage.until('the node has answered', () => line.replies.length === 1)
  const [reply] = line.replies
  yield stage.must('it says LOADING', () => reply instanceof Error && reply.message.startsWith('LOADING'), 0)
  line.destroy()
}

export const outside: readonly Scenario[] = [
  {name: 'a transaction that only publishes is not sent twice', options: OPTIONS, script: publishInDoubt},
  {name: 'the request of a sender does not run at a third master', options: OPTIONS, script: twoMastersDie},
  {
    name: 'the request of a sender runs at a third master if a lost one is back',
    options: OPTIONS,
    script: (stage) => mastersReturn(stage, 2, 1),
  },
  ...[false, true].map((isKilled) => ({
    name: `a master that ${isKilled ? 'died' : 'handed over'} before the request was sent does not count as lost`,
    options: OPTIONS,
    script: (stage: Stage) => oldStamp(stage, isKilled),
  })),
  {
    name: 'the request of a sender never runs at a fourth master',
    options: OPTIONS,
    script: (stage) => mastersReturn(stage, 3, ERR_SPENT),
  },
  ...[false, true].map((isPausedFirst) => ({
    name: `a node that is about to exit hands back a transaction in doubt${isPausedFirst ? ' that it has paused' : ''}`,
    options: OPTIONS,
    script: (stage: Stage) => transactionThroughStoppingNode(stage, isPausedFirst),
  })),
  {name: 'a node without a cluster map answers HELLO with LOADING', options: OPTIONS, script: helloBeforeJoin},
  ...Object.entries(OF_PLACE).flatMap(([name, script]) =>
    PLACES.map((place) => ({
      name: `${name}, with a sender at the ${place}`,
      options: OPTIONS,
      script: (stage: Stage) => script(stage, place),
    })),
  ),
  ...[...Object.entries(SHORT), ...Object.entries(JOBS)].flatMap(([name, one]) =>
    ([...PLACES, 'master behind'] as const).map((lost) => ({
      name: `a sender loses the ${lost} before its reply to ${name} arrives`,
      options: name in JOBS ? LONG : OPTIONS,
      script: (stage: Stage) => lose(stage, one, lost),
    })),
  ),
]
