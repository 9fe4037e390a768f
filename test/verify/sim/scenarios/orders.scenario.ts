/**
 * Orders of operators are carried out whatever else is under way: every bucket of the workload shall go to one node,
 * far more than its share.
 */
import {encodeCommand} from '../../../support/raw-connection.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const JOINER = 4
const TARGET = 1
/** Longer than a failover and the moves after it. */
const ORDER_MS = 15_000

/** What happens right before the orders are given, and right after. `bystander`: neither the target nor the leader. */
const MEANWHILE: Readonly<
  Record<string, {before?(stage: Stage, bystander: number): void; after?(stage: Stage, bystander: number): void}>
> = {
  'nothing else happens': {},
  'the cluster balances': {before: (stage) => stage.propose({type: 'rebalance'})},
  'a node joins': {before: (stage) => stage.begin(JOINER)},
  'a node leaves': {before: (stage, bystander) => stage.leave(bystander)},
  'a node dies': {after: (stage, bystander) => void stage.lose(bystander, 'kill')},
  'the leader dies': {after: (stage) => void stage.lose(stage.leader, 'kill')},
  'the leader dies while the cluster balances': {
    before: (stage) => stage.propose({type: 'rebalance'}),
    after: (stage) => void stage.lose(stage.leader, 'kill'),
  },
}

/** REQUESTMOVE, asked of each bucket's master. */
function request(stage: Stage, bucket: number): void {
  const {host, port} = stage.member(TARGET)!
  const words = ['REQUESTMOVE', String(bucket), host, String(port)]
  stage.node(stage.nodeOf(stage.map.master[bucket]!)).request([encodeCommand(words)], () => undefined)
}

/** DUMPBUCKET, asked of the target, which says when the bucket is there, or why it will not be. */
function fetch(stage: Stage, bucket: number, answered: (answer: string) => void): void {
  const {host, port} = stage.map.members[stage.map.master[bucket]!]!
  const words = ['DUMPBUCKET', String(bucket), host, String(port)]
  stage.node(TARGET).request([encodeCommand(words)], (reply) => answered(reply?.toString() ?? 'no answer'))
}

/**
 * The leader is neither the target nor a node whose buckets are asked for, or its death would take the order with it.
 */
function* order(stage: Stage, name: string, isFetched: boolean): Script {
  if (stage.leader === TARGET) {
    const {raft} = stage.node(TARGET).cluster
    raft.transfer(stage.sim.ids[0]!, stage.now)
    yield stage.until('another leads', () => stage.leader >= 0 && stage.leader !== TARGET)
  }
  const {leader} = stage
  const bystander = [0, 2, 3].find((i) => i !== leader)!
  const isDoomed = (i: number): boolean => i === leader || i === bystander
  const {before, after} = MEANWHILE[name]!
  const buckets = stage.sim.workload.buckets.filter((bucket) => {
    const master = stage.nodeOf(stage.map.master[bucket]!)
    return master !== TARGET && !(after && isDoomed(master))
  })
  before?.(stage, bystander)
  const arrived = new Set<number>()
  const problems: string[] = []
  for (const bucket of buckets) {
    if (!isFetched) request(stage, bucket)
    else fetch(stage, bucket, (answer) => (answer === '+OK\r\n' ? arrived.add(bucket) : problems.push(answer)))
  }
  if (after) yield stage.wait(2)
  after?.(stage, bystander)
  yield stage.must(
    `${buckets.length} buckets have come`,
    () => {
      if (!isFetched) for (const bucket of buckets) if (stage.isMaster(bucket, TARGET)) arrived.add(bucket)
      return arrived.size + problems.length === buckets.length
    },
    ORDER_MS,
  )
  if (problems.length > 0) stage.sim.violated(`refused: ${problems.join(', ')}`)
  // A new leader does not know what the old one was told.
  if (after) return
  yield stage.must('the balance is reached', () => !stage.map.isBalancing, ORDER_MS)
  const left = buckets.filter((bucket) => !stage.isMaster(bucket, TARGET))
  if (left.length > 0) stage.sim.violated(`${left.length} buckets were taken away again for the balance`)
}

export const orders: readonly Scenario[] = [true, false].flatMap((isFetched) =>
  Object.keys(MEANWHILE).map((name) => ({
    name: `buckets are ${isFetched ? 'fetched' : 'sent'}, and ${name}`,
    // A key whose life ends while its master is dead lives on if the wall clock is then set back, and the checker
    // cannot know that.
    options: {buckets: 12, keys: 16, clocks: 'exact'},
    script: (stage: Stage) => order(stage, name, isFetched),
  })),
)
