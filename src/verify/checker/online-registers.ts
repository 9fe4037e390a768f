/**
 * Checks the linearizability of registers whose values are each written once. It runs online, in memory that does not
 * grow with the run.
 *
 * All operations with one value form a *cluster*. f is the end of its first completed operation, and s is the latest
 * start among them (Gibbons and Korach, Testing Shared Memories, 1997: the value's zone is the interval between them).
 * Cluster a must precede cluster b if one of a's operations ended before one of b's began: f(a) < s(b). A history is
 * linearizable iff no read ends before its write begins, and no two clusters must each precede the other. That is the
 * rule of zones in one line: two overlapping forward zones, or a backward zone inside a forward one, are exactly the
 * pairs with f(a) < s(b) and f(b) < s(a).
 *
 * A *swap* (compare and set) ties the cluster that it found to the one that it created, with nothing in between. Tied
 * clusters form a chain, which counts as one cluster for all others (the smallest f, the largest s). The order within a
 * chain is fixed, so no f may be before the s of an earlier member. No value is replaced by two swaps. An unknown swap
 * has happened once a client has seen its value.
 *
 * *Forgetting.* No future operation starts before the floor. If f(u) < floor and s(u) > f(v), then any later sight of v
 * contradicts u. So v is forgotten, and a later read of it counts as a read of a value that was never written. All such
 * v are dropped together, because a forgotten value can no longer justify dropping another. An unknown write that no
 * client saw has no f. It is kept forever, because it may show up at any time.
 */
import {assert} from '../../base/assert.ts'
import {by, saysNothing, show, Trail} from './trail.ts'
import {CHECKER_TRAIL_MAX} from './limits.ts'
import type {Operation} from './history.ts'
import type {Report, RuleChecker} from './trail.ts'

/** The length of a ledger key's trail. It is short, because there are thousands of such keys. */
const CHECKER_TRAIL_LEDGER_MAX = 4

type Value = Operation['value']

class Cluster {
  readonly value: Value
  /** Null until the checker has taken the write, and always null for the initial value. */
  write: Operation | null = null
  hasWrite = false
  /** The first to end and the last to start, and when. */
  first: Operation | null = null
  last: Operation | null = null
  f = Infinity
  s = -1
  /** The neighbours in a chain of swaps. */
  before: Cluster | null = null
  after: Cluster | null = null
  isTied = false
  /** The smallest f among the forgotten clusters that came before this one in its chain. */
  forgottenF = Infinity

  constructor(value: Value) {
    this.value = value
  }

  see(operation: Operation, end: number): void {
    if (end < this.f) {
      this.f = end
      this.first = operation
    }
    if (operation.start > this.s) {
      this.s = operation.start
      this.last = operation
    }
  }

  get evidence(): (Operation | null)[] {
    return [this.write, this.first, this.last]
  }
}

/** A chain of clusters, or a single cluster, as one unit for comparison with others. */
interface Group {
  readonly members: readonly Cluster[]
  readonly f: number
  readonly s: number
}

/** Forgetting scans all clusters of a key, so it waits until there are at least this many. */
const CLUSTERS_MIN = 4

class Register {
  readonly trail: Trail
  readonly clusters = new Map<Value, Cluster>()
  hasSwaps = false
  forgetAt = CLUSTERS_MIN

  constructor(trail: Trail) {
    this.trail = trail
    const initial = new Cluster(null)
    initial.hasWrite = true
    initial.f = -1
    this.clusters.set(null, initial)
  }
}

/** A value that was seen though its write was not taken yet. */
interface Awaited {
  readonly register: Register
  readonly cluster: Cluster
}

export class RegisterChecker implements RuleChecker {
  readonly #rule: 'register' | 'ledger'
  readonly #report: Report
  readonly #registers = new Map<string, Register>()
  #awaited: Awaited[] = []
  #floor = 0

  constructor(rule: 'register' | 'ledger', report: Report) {
    this.#rule = rule
    this.#report = report
  }

  take(operation: Operation): void {
    const register = this.#registerOf(operation.key)
    if (register.trail.isBroken) return
    register.trail.add(operation)
    if (operation.kind === 'read') {
      if (!saysNothing(operation)) this.#seen(register, this.#clusterOf(register, operation.value), operation)
    } else if (operation.hasFailed) {
      this.#failed(register, operation)
    } else {
      this.#written(register, operation)
    }
    if (register.trail.isBroken) register.clusters.clear()
    else if (register.clusters.size >= register.forgetAt) this.#forget(register)
  }

  get held(): number {
    let held = this.#awaited.length
    for (const {clusters} of this.#registers.values()) held += clusters.size
    return held
  }

  sweep(floor: number): void {
    this.#floor = floor
    if (this.#awaited.length === 0) return
    this.#awaited = this.#awaited.filter((awaited) => this.#isAwaited(awaited))
  }

  /**
   * True while the value's write can still arrive. Once any write would begin after the value was seen, reports the
   * value.
   */
  #isAwaited({register, cluster}: Awaited): boolean {
    if (register.trail.isBroken || cluster.hasWrite) return false
    if (cluster.f >= this.#floor) return true
    const {value, last} = cluster
    const write = register.trail.findLast((other) => other.value === value && other.kind !== 'read')
    const why = write?.hasFailed
      ? 'whose write had failed'
      : 'which nobody wrote, or which had been replaced long before'
    register.trail.report(`saw ${show(value)}${by(last!)}, ${why}`, [write, ...cluster.evidence])
    register.clusters.clear()
    return false
  }

  #registerOf(key: string): Register {
    let register = this.#registers.get(key)
    if (register === undefined) {
      const limit = this.#rule === 'ledger' ? CHECKER_TRAIL_LEDGER_MAX : CHECKER_TRAIL_MAX
      register = new Register(new Trail(this.#rule, key, limit, this.#report))
      this.#registers.set(key, register)
    }
    return register
  }

  #clusterOf(register: Register, value: Value): Cluster {
    let cluster = register.clusters.get(value)
    if (cluster === undefined) {
      cluster = new Cluster(value)
      register.clusters.set(value, cluster)
    }
    return cluster
  }

  #failed(register: Register, operation: Operation): void {
    const cluster = register.clusters.get(operation.value)
    if (cluster === undefined) return
    register.trail.report(`saw ${show(operation.value)}${by(cluster.last!)}, whose write failed`, [
      operation,
      ...cluster.evidence,
    ])
  }

  #written(register: Register, operation: Operation): void {
    const cluster = this.#clusterOf(register, operation.value)
    assert(!cluster.hasWrite, `values are unique: ${operation.key} ${show(operation.value)}`)
    const wasSeen = cluster.last !== null
    if (cluster.f < operation.start) return this.#tooEarly(register, cluster, operation)
    cluster.write = operation
    cluster.hasWrite = true
    cluster.see(operation, operation.end)
    if (operation.kind === 'swap') {
      register.hasSwaps = true
      if ((wasSeen || operation.end !== Infinity) && !this.#tie(register, cluster)) return
    }
    this.#check(register, cluster)
  }

  /** Notes that an operation found this value: a read, or a swap that replaced it. */
  #seen(register: Register, cluster: Cluster, operation: Operation, end = operation.end): void {
    const {write} = cluster
    if (!cluster.hasWrite && cluster.last === null) this.#awaited.push({register, cluster})
    if (write !== null && end < write.start) return this.#tooEarly(register, cluster, write, operation)
    cluster.see(operation, end)
    if (write?.kind === 'swap' && !cluster.isTied && !this.#tie(register, cluster)) return
    this.#check(register, cluster)
  }

  #tooEarly(register: Register, cluster: Cluster, write: Operation, reader = cluster.first): void {
    const {value} = cluster
    register.trail.report(`saw ${show(value)}${by(reader!)} before its write began`, [write, reader, cluster.first])
  }

  /** Ties the cluster of a swap that has happened to that of its expected value. Returns false on a contradiction. */
  #tie(register: Register, cluster: Cluster): boolean {
    const write = cluster.write!
    const found = this.#clusterOf(register, write.expected ?? null)
    cluster.isTied = true
    if (found.after !== null) {
      const other = found.after
      const reason = `${show(found.value)} was replaced twice, by ${show(other.value)} and by ${show(cluster.value)}`
      register.trail.report(reason, [other.write, other.first, write, cluster.first])
      return false
    }
    for (let earlier: Cluster | null = found; earlier !== null; earlier = earlier.before) {
      if (earlier !== cluster) continue
      register.trail.report(`${show(cluster.value)} came after what had replaced it`, [found.write, write])
      return false
    }
    found.after = cluster
    cluster.before = found
    this.#seen(register, found, write, Math.min(write.end, cluster.f))
    return !register.trail.isBroken
  }

  #check(register: Register, cluster: Cluster): void {
    if (register.hasSwaps) return this.#checkChains(register, cluster)
    for (const other of register.clusters.values()) {
      if (other.f < cluster.s && cluster.f < other.s && other !== cluster) {
        return this.#contradict(register, [other], [cluster])
      }
    }
  }

  #checkChains(register: Register, cluster: Cluster): void {
    const group = groupOf(cluster)
    let latest = group.members[0]!
    for (const member of group.members) {
      if (member.f < latest.s && member !== latest) return this.#contradict(register, [latest], [member])
      if (member.s > latest.s) latest = member
    }
    for (const head of register.clusters.values()) {
      if (head.before !== null || head === group.members[0]) continue
      const other = groupOf(head)
      if (other.f < group.s && group.f < other.s) {
        return this.#contradict(register, outermost(other), outermost(group))
      }
    }
  }

  /** Reports two groups that must each precede the other. The message calls the one that was written first stale. */
  #contradict(register: Register, one: readonly Cluster[], other: readonly Cluster[]): void {
    const [older, newer] = writtenAt(one) <= writtenAt(other) ? [one, other] : [other, one]
    const late = older.reduce((a, b) => (b.s > a.s ? b : a))
    const early = newer.reduce((a, b) => (b.f < a.f ? b : a))
    const who = late.last === null ? '' : by(late.last)
    const reason = `${show(late.value)} was seen${who} after ${show(early.value)} had taken its place`
    const evidence = [...older, ...newer].flatMap((cluster) => cluster.evidence)
    register.trail.report(reason, evidence)
  }

  /** Forgets every value that no future operation may see. */
  #forget(register: Register): void {
    const {clusters} = register
    const groups: Group[] = []
    for (const cluster of clusters.values()) {
      if (cluster.before !== null) continue
      groups.push(register.hasSwaps ? groupOf(cluster) : {members: [cluster], f: cluster.f, s: cluster.s})
    }
    // Find the latest start among the groups that certainly happened before the floor. The second latest is the limit
    // for the latest group itself.
    let latest: Group | null = null
    let second = -1
    for (const group of groups) {
      if (group.f >= this.#floor) continue
      if (latest === null || group.s > latest.s) {
        second = latest?.s ?? -1
        latest = group
      } else if (group.s > second) second = group.s
    }
    for (const group of groups) {
      const limit = group === latest ? second : (latest?.s ?? -1)
      if (group.f < limit && group.members.every(({hasWrite}) => hasWrite)) {
        for (const {value} of group.members) clusters.delete(value)
      } else if (group.members.length > 1) this.#forgetReplaced(clusters, group.members)
    }
    register.forgetAt = Math.max(CLUSTERS_MIN, 2 * clusters.size)
  }

  /** Forgets the members of a chain that precede one that was certainly written before the floor. */
  #forgetReplaced(clusters: Map<Value, Cluster>, members: readonly Cluster[]): void {
    const reached = members.findLastIndex(({f}) => f < this.#floor)
    for (let i = 0; i < reached && members[i]!.hasWrite; i++) {
      const [head, next] = [members[i]!, members[i + 1]!]
      clusters.delete(head.value)
      next.before = null
      next.forgottenF = Math.min(head.forgottenF, head.f)
    }
  }
}

function groupOf(cluster: Cluster): Group {
  let head = cluster
  while (head.before !== null) head = head.before
  const members: Cluster[] = []
  let f = head.forgottenF
  let s = -1
  for (let member: Cluster | null = head; member !== null; member = member.after) {
    members.push(member)
    f = Math.min(f, member.f)
    s = Math.max(s, member.s)
  }
  return {members, f, s}
}

/** The members that give a group its f and its s, as far as they are still there. */
function outermost({members, f, s}: Group): Cluster[] {
  const found = members.filter((member) => member.f === f || member.s === s)
  return found.length === 0 ? [...members] : found
}

/** The earliest start of the clusters' writes. A write that is still in flight counts as Infinity. */
function writtenAt(clusters: readonly Cluster[]): number {
  return Math.min(...clusters.map(({hasWrite, write}) => (hasWrite ? (write?.start ?? -1) : Infinity)))
}
