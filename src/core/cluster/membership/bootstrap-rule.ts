/**
 * Decides what a node with `--bootstrap-expect` does while it is not a member: join, create the cluster, or wait.
 * node/cluster/bootstrap.ts asks the other nodes.
 *
 * Each round, the node asks every address that it knows. It joins as soon as one answer comes from a running cluster.
 * It creates a cluster only if
 *
 *   1. every address answered, because a silent node may have a cluster on its disk;
 *   2. all of them wait too, and together they are at least the expected number;
 *   3. all of them saw the same processes in their own last round;
 *   4. its process has the lowest name among those that can create a cluster.
 *
 * A node that has left a cluster with logs asks in the same way, but does not say that it waits. By rule 2 it keeps the
 * others from creating a cluster, which would be empty while the old one's data may still exist.
 *
 * Rule 3 covers a node that restarts during a round. Its new process may have a lower name than the node that is about
 * to create the cluster, but that node has not seen the new process yet. A process that has decided never says again
 * that it waits.
 */
import {sha1} from '../../../base/native/sha1.ts'

/** The answer that a node gives to the others while it waits for a cluster. */
export interface Waiter {
  /** The name of the node's process, which changes at each start. */
  readonly process: string
  readonly expects: number
  readonly canCreate: boolean
  /** A digest of the processes that the node saw in its last round. */
  readonly saw: string
}

/** The answer from one address. `problem` is a clause that starts with the address. */
export type Sighting<Member> =
  {readonly waiter: Waiter} | {readonly member: Member} | {readonly problem: string; readonly remembers?: boolean}

export type Decision<Member> =
  | {readonly action: 'create'}
  | {readonly action: 'join'; readonly member: Member}
  | {readonly action: 'wait'; readonly reason: string}

export function isWaiter(value: unknown): value is Waiter {
  const {process, expects, canCreate, saw} = (value ?? {}) as Partial<Waiter>
  return [process, saw].every((text) => typeof text === 'string') && !!expects && typeof canCreate === 'boolean'
}

export class BootstrapRule {
  /** This node's answer to the others until its next round ends. */
  self: Waiter
  /** Injected bug `second-cluster`. */
  ignoresMemories = false

  constructor(self: Omit<Waiter, 'saw'>) {
    this.self = {...self, saw: ''}
  }

  /** Decides what to do at the end of a round. `sightings` may include this node itself, and duplicates of any node. */
  decide<Member>(sightings: readonly Sighting<Member>[]): Decision<Member> {
    const running = sightings.find((one) => 'member' in one)
    if (running) return {action: 'join', member: running.member}
    const isRemembered = sightings.some((one) => 'remembers' in one)
    if (this.ignoresMemories && isRemembered && this.self.canCreate) return {action: 'create'}
    const answers = sightings.flatMap((one) => ('waiter' in one ? [one.waiter] : []))
    const waiters = [...new Map([...answers, this.self].map((one) => [one.process, one])).values()]
    waiters.sort((a, b) => (a.process < b.process ? -1 : 1))
    const saw = sha1(waiters.map(({process}) => process).join())
    this.self = {...this.self, saw}
    const problems = sightings.flatMap((one) => ('problem' in one ? [one.problem] : []))
    const reason = this.#reasonToWait(waiters, problems)
    return reason === null ? {action: 'create'} : {action: 'wait', reason}
  }

  #reasonToWait(waiters: readonly Waiter[], problems: readonly string[]): string | null {
    const {process, expects, saw} = this.self
    const found = `found ${waiters.length} of ${expects} nodes`
    if (problems.length > 0 || waiters.length < expects) return [found, ...problems].join('; ')
    const other = waiters.find((one) => one.expects !== expects)
    if (other) return `another node has --bootstrap-expect ${other.expects}, and this one has ${expects}`
    if (waiters.some((one) => one.saw !== saw)) return `${found}; not all of them have found each other yet`
    const creator = waiters.find(({canCreate}) => canCreate)
    if (!creator) return `${found}, but each of them only votes or has left a cluster that may still exist`
    return creator.process === process ? null : `${found}; another of them creates the cluster`
  }
}
