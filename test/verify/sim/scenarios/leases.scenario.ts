/**
 * A crash is noticed by its refused connections, and costs one lease. A refusal proves nothing, and no change of the
 * lease lets two nodes serve a bucket.
 */
import {ELECTION_TIMEOUT_MS, FAILURE_TIMEOUT_MS, LEASE_MS_DEFAULT, LEASE_MS_MAX} from '../../../../src/constants.ts'
import {SLOW_TRIP_KEPT_MS} from '../../../../src/core/cluster/membership/leases.ts'
import {makeBusy} from '../../../../src/verify/sim/faults/busy.ts'
import {rejectPeers} from '../../../../src/verify/sim/faults/leases.ts'
import {SERVED_MS} from './words.ts'
import {slowDown} from './slow-link.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'

/** A lease, an election, and the ticks between them. */
const FAILOVER_MS = LEASE_MS_DEFAULT + 100
/** No silent node is declared down sooner: its last request may be one heartbeat old. */
const SILENCE_MS = FAILURE_TIMEOUT_MS - 100
/** How long packets wait on a link that snapshots have filled. */
const QUEUED_MS = 4_000
const ROLES = ['a follower', 'the leader'] as const

/** A node in this role, and a bucket of the workload that it is master of. */
function masterIn(stage: Stage, role: (typeof ROLES)[number]): {i: number; bucket: number} {
  const isLeader = role === 'the leader'
  const masterOf = (bucket: number): number => stage.nodeOf(stage.map.master[bucket]!)
  const bucket = stage.sim.workload.buckets.find((one) => (masterOf(one) === stage.leader) === isLeader)
  if (bucket === undefined) throw new Error(`${role} is master of no bucket of the workload`)
  return {i: masterOf(bucket), bucket}
}

function terms(stage: Stage, grantMs: number, waitMs = grantMs): Step {
  const isAgreed = (): boolean => {
    const lease = stage.leader < 0 ? null : stage.node(stage.leader).cluster.map.lease
    return lease?.grantMs === grantMs && lease.waitMs === waitMs
  }
  return stage.must(`leases last ${grantMs} ms, and a new leader waits ${waitMs} ms`, isAgreed, SERVED_MS)
}

/** As `kv config set lease-ms` does. */
function setLease(stage: Stage, ms: number): void {
  const {version} = stage.node(stage.leader).cluster.map.catalog
  const token = String(version).padStart(8, '0')
  const added = [{name: 'lease-ms', value: String(ms), token}]
  stage.propose({type: 'settings', version, token, removed: ['lease-ms'], added})
}

function failsOver(stage: Stage, {i, bucket}: {i: number; bucket: number}, withinMs: number): Step {
  const isServed = (): boolean =>
    stage.isServedWithout(bucket, [i]) && stage.node(stage.nodeOf(stage.map.master[bucket]!)).holdsLease
  return stage.must('another node serves its bucket', isServed, withinMs)
}

/** Waits, and demands that this holds all the time. */
function* holds(stage: Stage, name: string, isTrue: () => boolean, ms: number): Script {
  const until = stage.now + ms
  yield stage.until(`${ms} ms later`, () => stage.now >= until || !isTrue(), 2 * ms)
  yield stage.must(name, isTrue, 0)
}

function allStayUp(stage: Stage, ms: number): Script {
  return holds(stage, 'no node is down', () => !stage.map.members.some((member) => member?.isDown), ms)
}

export const firewalls: readonly Scenario[] = ROLES.map((role) => ({
  name: `a firewall rejects the peers of ${role}, which serves 40 clients until its lease ends`,
  options: {clients: 40},
  *script(stage) {
    yield terms(stage, LEASE_MS_DEFAULT)
    const master = masterIn(stage, role)
    rejectPeers(stage.sim, stage.node(master.i))
    yield failsOver(stage, master, FAILOVER_MS)
    yield stage.wait(LEASE_MS_MAX)
  },
}))

const crashes: readonly Scenario[] = [3, 5].flatMap((nodes) =>
  ROLES.map((role) => ({
    name: `${role} of ${nodes} is killed, and fails over within ${FAILOVER_MS} ms`,
    options: {nodes},
    *script(stage: Stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const master = masterIn(stage, role)
      stage.lose(master.i, 'kill')
      yield failsOver(stage, master, FAILOVER_MS)
      yield* holds(stage, 'it stays down', () => stage.member(master.i)!.isDown, LEASE_MS_MAX)
    },
  })),
)

const silentLeaders: readonly Scenario[] = [
  ...(['pause', 'cut'] as const).map((loss) => ({
    name: `the leader falls silent (${loss}), and the election does not restart its failure timeout`,
    *script(stage: Stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const master = masterIn(stage, 'the leader')
      const lostAt = stage.now
      stage.lose(master.i, loss)
      yield stage.until('another node leads', () => stage.leader >= 0 && stage.leader !== master.i)
      const dueAt = Math.max(lostAt + FAILURE_TIMEOUT_MS, stage.now + LEASE_MS_DEFAULT)
      yield failsOver(stage, master, dueAt + 100 - stage.now)
    },
  })),
  {
    name: 'the machine of the leader dies just before that of its replica, and the replica is not promoted',
    options: {nodes: 5, fsync: 'always'},
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const {i, bucket} = masterIn(stage, 'the leader')
      const replica = stage.nodeOf(stage.map.copies(bucket)[1]!)
      stage.cutPower(i)
      yield stage.wait(60)
      stage.cutPower(replica)
      yield* holds(stage, 'the replica is not promoted', () => !stage.isMaster(bucket, replica), 3 * LEASE_MS_MAX)
    },
  },
]

const changes: readonly Scenario[] = [
  {
    name: 'the leader is rejected while the lease gets shorter, and the next one outwaits the long lease',
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      setLease(stage, LEASE_MS_MAX)
      yield terms(stage, LEASE_MS_MAX)
      yield stage.wait(LEASE_MS_MAX)
      setLease(stage, LEASE_MS_DEFAULT)
      yield terms(stage, LEASE_MS_DEFAULT, LEASE_MS_MAX)
      yield stage.wait(100)
      const master = masterIn(stage, 'the leader')
      rejectPeers(stage.sim, stage.node(master.i))
      yield failsOver(stage, master, SERVED_MS)
      yield terms(stage, LEASE_MS_DEFAULT)
    },
  },
  {
    name: 'the leader is rejected when the lease has just got longer, and the next one outwaits it',
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      setLease(stage, LEASE_MS_MAX)
      yield terms(stage, LEASE_MS_DEFAULT, LEASE_MS_MAX)
      const master = masterIn(stage, 'the leader')
      const {cluster} = stage.node(master.i)
      yield stage.until('it holds a long lease', () => cluster.gate.leaseUntil - cluster.now > 2 * LEASE_MS_DEFAULT)
      rejectPeers(stage.sim, stage.node(master.i))
      yield failsOver(stage, master, SERVED_MS)
    },
  },
]

export const leases: readonly Scenario[] = [
  ...firewalls,
  ...crashes,
  ...silentLeaders,
  ...changes,
  ...ROLES.map((role) => ({
    name: `the machine of ${role} dies, and it is declared down only after the failure timeout`,
    *script(stage: Stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const master = masterIn(stage, role)
      stage.cutPower(master.i)
      yield* allStayUp(stage, SILENCE_MS)
      yield failsOver(stage, master, SERVED_MS)
    },
  })),
  {
    name: 'a firewall rejects the peers of a node for a moment, and no node is declared down',
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const open = rejectPeers(stage.sim, stage.node(stage.cast().source))
      yield stage.wait(100)
      open()
      yield* allStayUp(stage, 2 * FAILURE_TIMEOUT_MS)
    },
  },
  {
    name: 'a firewall stands between the leader and one voter, and the leader stays',
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const {leader} = stage
      const {raft} = stage.node(leader).cluster
      const voter = stage.sim.running().find(({id}) => id !== raft.id && raft.config.voters.includes(id))!
      rejectPeers(stage.sim, stage.node(leader), [voter])
      yield* holds(stage, 'the leader stays', () => stage.leader === leader, 2 * FAILURE_TIMEOUT_MS)
    },
  },
  ...[false, true].map((isRestarted) => ({
    name: `a master is ${isRestarted ? 'restarted' : 'killed'} as the machine of its replica dies, and the replica is not promoted`,
    options: {nodes: 5, fsync: 'always'} as const,
    *script(stage: Stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const {bucket, source, copies} = stage.cast()
      const restart = stage.lose(source, 'kill')
      if (isRestarted) restart()
      yield stage.wait(60)
      stage.cutPower(copies[0]!)
      yield* holds(stage, 'the replica is not promoted', () => !stage.isMaster(bucket, copies[0]!), 2 * LEASE_MS_MAX)
    },
  })),
  {
    name: 'the leader stalls: the others lose their leases for a moment, report no outage, and none is declared down',
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const {cluster} = stage.node(stage.cast().source)
      makeBusy(stage.sim, stage.node(stage.leader))
      yield stage.until('the lease of a follower runs out', () => !cluster.hasLease)
      yield stage.must('it has a lease again', () => cluster.hasLease || !cluster.isInTouch, FAILOVER_MS)
      yield stage.must('it has reported no outage', () => cluster.isInTouch, 0)
      yield* allStayUp(stage, 2 * FAILURE_TIMEOUT_MS)
    },
  },
  {
    name: 'each node in turn gets no processor for two leases, and none is declared down',
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      for (const [i] of stage.sim.ids.entries()) {
        const resume = stage.lose(i, 'pause')
        yield* allStayUp(stage, 2 * LEASE_MS_DEFAULT)
        resume()
        yield* allStayUp(stage, LEASE_MS_DEFAULT)
      }
    },
  },
  {
    name: 'a learner that asks for leases but hears nothing does not get the vote of a dead voter',
    options: {nodes: 4, replicas: 2, keys: 8},
    *script(stage) {
      const {leader} = stage
      const {raft} = stage.node(leader).cluster
      const others = [0, 1, 2, 3].filter((i) => i !== leader)
      const isVoter = (i: number): boolean => raft.config.voters.includes(stage.node(i).id)
      const {delays} = stage.sim.network
      delays.set(stage.node(others.find((i) => !isVoter(i))!).id, {fromMs: 0, toMs: 4_000})
      stage.lose(others.find(isVoter)!, 'kill')
      yield stage.wait(3_000)
      yield stage.must('the two other voters still agree', () => raft.role === 'leader', 0)
      delays.clear()
    },
  },
  {
    name: 'on a slow network the leases become long enough to arrive in time, and afterwards short again',
    *script(stage) {
      const {network} = stage.sim
      const {faults} = network
      yield terms(stage, LEASE_MS_DEFAULT)
      network.faults = {...faults, delay: LEASE_MS_DEFAULT / 2}
      yield terms(stage, LEASE_MS_MAX)
      const {cluster} = stage.node(stage.cast().source)
      yield stage.must('a follower has a lease', () => cluster.hasLease, 2 * LEASE_MS_MAX)
      yield* allStayUp(stage, 2 * LEASE_MS_MAX)
      network.faults = faults
      yield stage.wait(SLOW_TRIP_KEPT_MS)
      yield terms(stage, LEASE_MS_DEFAULT)
    },
  },
  {
    name: 'the leader is killed while round trips outlast the election timeout, and its buckets fail over',
    options: {nodes: 3},
    *script(stage) {
      const {delays} = stage.sim.network
      const master = masterIn(stage, 'the leader')
      for (const id of stage.sim.ids) delays.set(id, {fromMs: 0.6 * ELECTION_TIMEOUT_MS, toMs: 0})
      stage.lose(master.i, 'kill')
      const isServed = (): boolean => stage.isServedWithout(master.bucket, [master.i])
      yield stage.must('another node is the master of its bucket', isServed, 10_000)
      const {leader} = stage
      yield* holds(stage, 'the new leader stays', () => leader >= 0 && stage.leader === leader, 4 * LEASE_MS_MAX)
      yield failsOver(stage, master, SERVED_MS)
      delays.clear()
    },
  },
  {
    name: 'a master that is heard, but too late for any lease, is replaced',
    *script(stage) {
      const {delays} = stage.sim.network
      const slow = masterIn(stage, 'a follower')
      yield* slowDown(stage, slow.i)
      yield failsOver(stage, slow, 3 * LEASE_MS_MAX)
      yield* holds(stage, 'it stays down', () => stage.member(slow.i)!.isDown, 3 * LEASE_MS_MAX)
      delays.clear()
      yield stage.must('it is back', () => !stage.member(slow.i)!.isDown, SERVED_MS)
    },
  },
  {
    name: 'a master whose requests arrive at once, and whose answers wait for seconds, is replaced',
    *script(stage) {
      const {delays} = stage.sim.network
      const slow = masterIn(stage, 'a follower')
      delays.set(stage.node(slow.i).id, {fromMs: 0, toMs: QUEUED_MS})
      yield failsOver(stage, slow, 3 * LEASE_MS_MAX)
      yield* holds(stage, 'it stays down', () => stage.member(slow.i)!.isDown, QUEUED_MS)
      delays.clear()
      yield stage.must('it is back', () => !stage.member(slow.i)!.isDown, QUEUED_MS + SERVED_MS)
    },
  },
  ...ROLES.map((role) => ({
    name: `${role} hears no other node, and is replaced as soon as a silent one`,
    *script(stage: Stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const {delays} = stage.sim.network
      const deaf = masterIn(stage, role)
      delays.set(stage.node(deaf.i).id, {fromMs: 0, toMs: QUEUED_MS})
      yield stage.until('another node leads', () => stage.leader >= 0 && stage.leader !== deaf.i)
      yield failsOver(stage, deaf, FAILURE_TIMEOUT_MS + 200)
      yield* holds(stage, 'it stays down', () => stage.member(deaf.i)!.isDown, 2 * LEASE_MS_MAX)
      delays.clear()
    },
  })),
  ...(['sync', 'async'] as const).map((log) => ({
    name: `a data-log node (${log}) hears no other node, and is declared down as soon as a silent one`,
    options: {log},
    *script(stage: Stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const {delays} = stage.sim.network
      const deaf = stage.sim.options.nodes
      const isDown = (): boolean => stage.member(deaf)!.isDown
      delays.set(stage.node(deaf).id, {fromMs: 0, toMs: QUEUED_MS})
      yield stage.until('another node leads', () => stage.leader >= 0 && stage.leader !== deaf)
      yield stage.must('it is down', isDown, FAILURE_TIMEOUT_MS + 200)
      yield* holds(stage, 'it stays down', isDown, 2 * LEASE_MS_MAX)
      delays.clear()
      yield stage.must('it is back', () => !isDown(), QUEUED_MS + SERVED_MS)
    },
  })),
  {
    name: 'a node that is down and hears nothing stays down under a slow leader, and under the next one',
    *script(stage) {
      yield terms(stage, LEASE_MS_DEFAULT)
      const {leader} = stage
      const {delays} = stage.sim.network
      const deaf = masterIn(stage, 'a follower')
      const {id} = stage.node(deaf.i)
      // The leader must not learn that the node's leases are late until it has declared the node down.
      const resume = stage.lose(deaf.i, 'pause')
      delays.set(id, {fromMs: 0, toMs: 2 * QUEUED_MS})
      yield failsOver(stage, deaf, 2 * FAILURE_TIMEOUT_MS)
      resume()
      yield* holds(stage, 'it is not taken back', () => stage.member(deaf.i)!.isDown, LEASE_MS_MAX)
      delays.set(stage.node(leader).id, {fromMs: 330, toMs: 0})
      yield* holds(stage, 'it stays down', () => stage.member(deaf.i)!.isDown, 2 * LEASE_MS_MAX)
      delays.clear()
    },
  },
  {
    name: 'a leader whose own links are too slow for any lease blames no other node',
    *script(stage) {
      yield* slowDown(stage, stage.leader)
      yield* allStayUp(stage, 5 * LEASE_MS_MAX)
      stage.sim.network.delays.clear()
    },
  },
  {
    name: 'the leader stalls, and with the longest lease no other node pauses',
    *script(stage) {
      setLease(stage, LEASE_MS_MAX)
      yield terms(stage, LEASE_MS_MAX)
      yield stage.wait(LEASE_MS_MAX)
      const follower = stage.node(stage.cast().source)
      makeBusy(stage.sim, stage.node(stage.leader))
      yield* holds(stage, 'a follower keeps its lease', () => follower.holdsLease, 2 * FAILURE_TIMEOUT_MS)
    },
  },
]
