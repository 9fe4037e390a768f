/**
 * The tester's record of what it did to processes and links. Only the leader, the voters and the places of the copies
 * come from the cluster map. The loss of a copy or a voter needs an excuse itself, so a cluster that fails by itself
 * earns none.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {cached} from './cached.ts'

/** Nodes and proxies have the names of their places. */
export interface Moment {
  /** Monotonic ms since the run began. A moment lasts until the next one. */
  readonly atMs: number
  /** Nodes whose process has started, or has had the time for that. */
  readonly running: readonly string[]
  /** Nodes whose process has not yet reported that it serves. */
  readonly starting: readonly string[]
  /** Running nodes that were asked to stop. They vote, and their copies do not count. */
  readonly stopping: readonly string[]
  /** Nodes that got SIGKILL and do not serve again yet. */
  readonly killed: readonly string[]
  /** Running nodes that are suspended. */
  readonly paused: readonly string[]
  /** Running nodes whose thread the tester keeps busy. */
  readonly busy: readonly string[]
  /** Nodes whose disk is full. They do not vote. */
  readonly full: readonly string[]
  /** The fsync mode is `always`, so a master with a full disk disconnects the writers that wait for it. */
  readonly syncsAlways: boolean
  /** Nodes whose links carry a few bytes at a time. They may fall behind the Raft log, and so get no lease. */
  readonly throttled: readonly string[]
  /** Links that deliver nothing. One direction is enough to separate two nodes. */
  readonly cut: readonly (readonly [string, string])[]
  /** Links that deliver each byte late. */
  readonly delays: readonly (readonly [from: string, to: string, ms: number])[]
  readonly leader: string
  readonly voters: readonly string[]
  /** Nodes that are being sent a copy of a bucket, or are about to become its master. */
  readonly receivers: readonly string[]
  /** The nodes with an in-sync copy, the master first. */
  readonly copiesOf: (bucket: number) => readonly string[]
}

/** Monotonic ms since the run began. */
export interface Period {
  readonly beganMs: number
  readonly endedMs: number
}

/** The way of a request or a message. */
export interface Route {
  readonly port: 'cluster' | 'standalone' | 'proxy'
  /** The nodes or proxies on which the client relied. A message has two: the publisher's and the subscriber's. */
  readonly entries: readonly string[]
  /** Null: any node can answer. */
  readonly bucket: number | null
}

/** The name of the data-log node. */
export const LOG_NODE = 'log'

/** The moments that overlap the period. */
export function momentsIn(moments: readonly Moment[], {beganMs, endedMs}: Period): Moment[] {
  return moments.filter(({atMs}, i) => atMs <= endedMs && (moments[i + 1]?.atMs ?? Infinity) > beganMs)
}

const majoritiesAt = cached(findMajorities, new WeakMap())

/** The working nodes that this one reaches, if they all reach each other and have a majority. Otherwise none. */
export function majorityAround(moment: Moment, node: string): readonly string[] {
  return majoritiesAt(moment).get(node) ?? []
}

function workingNodes({running, paused, busy, throttled}: Moment): string[] {
  return running.filter((name) => ![paused, busy, throttled].some((names) => names.includes(name)))
}

function hasMajority({voters, full}: Moment, group: readonly string[]): boolean {
  return 2 * voters.filter((name) => group.includes(name) && !full.includes(name)).length > voters.length
}

function findMajorities(moment: Moment): Map<string, readonly string[]> {
  const working = workingNodes(moment)
  return new Map(
    working.map((node) => {
      const group = working.filter((name) => areLinked(moment, node, name))
      const isConnected = group.every((a) => group.every((b) => areLinked(moment, a, b)))
      return [node, isConnected && hasMajority(moment, group) && !missesLeader(moment, node) ? group : []]
    }),
  )
}

/** True if the node is cut off from a leader that stays in office. It then gets no lease, whoever else it reaches. */
function missesLeader(moment: Moment, node: string): boolean {
  const {leader} = moment
  const followers = workingNodes(moment).filter((name) => areLinked(moment, leader, name))
  return followers.includes(leader) && !followers.includes(node) && hasMajority(moment, followers)
}

/** The nodes that can answer for the bucket, the master first. Any data node answers a request without a key. */
export function copiesFor(moment: Moment, bucket: number | null): readonly string[] {
  const listed = bucket === null ? [] : moment.copiesOf(bucket)
  return listed.length > 0 ? listed : moment.running.filter((name) => name !== LOG_NODE)
}

/**
 * True if a request on this route may have to wait for the node or proxy. A write waits for the copies, for a node that
 * receives one, and for the data-log node. Every reply needs a lease, and so the leader and a majority of the voters.
 * `slow` lists all processes that are held up together with this one.
 */
export function isOnRoute(name: string, moment: Moment, route: Route, slow: readonly string[] = [name]): boolean {
  const {running, starting, leader, voters, receivers} = moment
  if ([...route.entries, ...copiesFor(moment, route.bucket), ...receivers, leader, LOG_NODE].includes(name)) return true
  // A proxy keeps a connection on any node that serves, for as long as its client changes databases.
  if (route.port === 'proxy' && running.includes(name) && !starting.includes(name)) return true
  const others = workingNodes(moment).filter((other) => !slow.includes(other))
  return voters.includes(name) && !hasMajority(moment, others)
}

/** True if one of these copies has a majority around it, and each proxy of the route reaches one of those nodes. */
export function mustServe(moment: Moment, copies: readonly string[], {port, entries}: Route): boolean {
  const proxies = port === 'proxy' ? entries : []
  return copies.some((copy) => {
    const group = moment.stopping.includes(copy) ? [] : majorityAround(moment, copy)
    return group.length > 0 && proxies.every((proxy) => group.some((name) => areLinked(moment, proxy, name)))
  })
}

export function areLinked({cut}: Moment, a: string, b: string): boolean {
  return !cut.some(([from, to]) => (from === a && to === b) || (from === b && to === a))
}

/** One line for the report: "copies n1 n2; leader n3; ...; killed n1". */
export function describeMoment(moment: Moment, bucket: number | null): string {
  const {leader, voters, running, starting, stopping, killed, paused, busy, full, throttled, receivers} = moment
  const lists = {
    ...{copies: bucket === null ? [] : moment.copiesOf(bucket), leader: leader === '' ? [] : [leader], voters},
    ...{receivers, running, starting, stopping, killed, paused, busy, full, throttled},
    cut: [...new Set(moment.cut.map((link) => link.toSorted().join('-')))],
    delays: [...new Set(moment.delays.map(([from, to, ms]) => `${[from, to].sort().join('-')} ${ms} ms`))],
  }
  return Object.entries(lists)
    .flatMap(([title, names]) => (names.length > 0 ? `${title} ${names.join(' ')}` : []))
    .join('; ')
}

export function overlaps(a: Period, b: Period): boolean {
  return a.beganMs <= b.endedMs && b.beganMs <= a.endedMs
}

/** In place of a route's bucket: a search needs all of them. */
export const EVERY_BUCKET = -1

/** One bucket for each set of copies that this cluster map has. */
export const sampleBuckets = cached((copiesOf: Moment['copiesOf']): number[] => {
  const textOf = cached((copies: readonly string[]) => copies.join())
  const samples = new Map<string, number>()
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) samples.set(textOf(copiesOf(bucket)), bucket)
  return [...samples.values()]
}, new WeakMap())
