/**
 * The tester's record of what it did to processes and links. Only the leader, the voters and the places of the copies
 * come from the cluster map, so a cluster that fails by itself earns no excuse.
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
  /** The longest delay on any link. */
  readonly delayMs: number
  readonly leader: string
  readonly voters: readonly string[]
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

/** The moments that overlap the period. */
export function momentsIn(moments: readonly Moment[], {beganMs, endedMs}: Period): Moment[] {
  return moments.filter(({atMs}, i) => atMs <= endedMs && (moments[i + 1]?.atMs ?? Infinity) > beganMs)
}

const majoritiesAt = cached(findMajorities, new WeakMap())

/** The working nodes that this one reaches, if they all reach each other and have a majority. Otherwise none. */
export function majorityAround(moment: Moment, node: string): readonly string[] {
  return majoritiesAt(moment).get(node) ?? []
}

function findMajorities(moment: Moment): Map<string, readonly string[]> {
  const {running, paused, busy, throttled, full, voters} = moment
  const working = running.filter((name) => ![paused, busy, throttled].some((names) => names.includes(name)))
  return new Map(
    working.map((node) => {
      const group = working.filter((name) => areLinked(moment, node, name))
      const isConnected = group.every((a) => group.every((b) => areLinked(moment, a, b)))
      const votes = voters.filter((name) => group.includes(name) && !full.includes(name)).length
      return [node, isConnected && 2 * votes > voters.length ? group : []]
    }),
  )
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
  const {leader, voters, running, starting, stopping, killed, paused, busy, full, throttled, delayMs} = moment
  const lists = {
    ...{copies: bucket === null ? [] : moment.copiesOf(bucket), leader: leader === '' ? [] : [leader], voters},
    ...{running, starting, stopping, killed, paused, busy, full, throttled},
    cut: [...new Set(moment.cut.map((link) => link.toSorted().join('-')))],
    delay: delayMs > 0 ? [`${delayMs} ms`] : [],
  }
  return Object.entries(lists)
    .flatMap(([title, names]) => (names.length > 0 ? `${title} ${names.join(' ')}` : []))
    .join('; ')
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
