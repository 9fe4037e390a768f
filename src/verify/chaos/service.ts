/**
 * Judges from the tester's own record whether a database had to be served at some moment. The record has what the tester did to processes and links. Only the
 * voters and the places of the copies come from the cluster map, so a cluster that fails by itself earns no excuse.
 */

/** Names are those of places. */
export interface Moment {
  /** Monotonic ms since the run began. It lasts until the next moment. */
  readonly atMs: number
  /** Nodes whose process runs and is not suspended. */
  readonly running: readonly string[]
  /** Those of them that were told to stop. They vote, and their copies do not count. */
  readonly stopping: readonly string[]
  /** Nodes whose thread the tester keeps busy. They do not vote, and the cluster waits for such a master on purpose. */
  readonly busy: readonly string[]
  /** Nodes whose disk is full. They do not vote. */
  readonly full: readonly string[]
  /** Nodes whose links carry a few bytes at a time. They may not keep up with the Raft log, and so get no lease: the others must do without them. */
  readonly throttled: readonly string[]
  /** Links that deliver nothing, in either direction. */
  readonly cut: readonly (readonly [string, string])[]
  readonly voters: readonly string[]
  /** By unit: the nodes with an in-sync copy, the master first. */
  readonly copies: Pick<ReadonlyMap<number, readonly string[]>, 'get'>
}

/** The way of a request. */
export interface Route {
  readonly proxy: string
  /** Its database, or its bucket of the spread one (`unitOf`). */
  readonly unit: number
}

/** True if a copy and a majority of voters all reach each other, and the proxy reaches one of these nodes. */
export function mustServe(moment: Moment, {proxy, unit}: Route): boolean {
  const {stopping, busy, full, throttled, voters} = moment
  const running = moment.running.filter((name) => !throttled.includes(name))
  const copies = moment.copies.get(unit) ?? []
  if (busy.includes(copies[0] ?? '')) return false
  return copies.some((copy) => {
    if (stopping.includes(copy)) return false
    const group = running.filter((name) => areLinked(moment, copy, name))
    const isConnected = group.includes(copy) && group.every((a) => group.every((b) => areLinked(moment, a, b)))
    const hasMajority =
      2 * voters.filter((name) => group.includes(name) && !full.includes(name) && !busy.includes(name)).length >
      voters.length
    return isConnected && hasMajority && group.some((name) => areLinked(moment, proxy, name))
  })
}

/** For how many ms between these times the database did not have to be served. */
export function unservedMs(moments: readonly Moment[], route: Route, fromMs: number, toMs: number): number {
  let sum = 0
  for (const [i, moment] of moments.entries()) {
    const ms = Math.min(toMs, moments[i + 1]?.atMs ?? toMs) - Math.max(fromMs, moment.atMs)
    if (ms > 0 && !mustServe(moment, route)) sum += ms
  }
  return sum
}

/** True if an outage in which no node with a copy of the database was running ended after this time. A copy that is back still needs a majority. */
export function hadNoCopy(moments: readonly Moment[], route: Route, fromMs: number): boolean {
  let isOut = false
  return moments.some((moment, i) => {
    const isRunning = moment.copies.get(route.unit)?.some((copy) => moment.running.includes(copy))
    isOut = !isRunning || (isOut && !mustServe(moment, route))
    return isOut && (moments[i + 1]?.atMs ?? Infinity) > fromMs
  })
}

/** How many nodes the tester has been stopping, or has ended or suspended, since this time. */
export function lostNodes(moments: readonly Moment[], fromMs: number): number {
  const names = moments.flatMap(({running, stopping}, i) => {
    const next = moments[i + 1]
    if (next === undefined) return stopping
    return next.atMs > fromMs ? [...stopping, ...running.filter((name) => !next.running.includes(name))] : []
  })
  return new Set(names).size
}

/** True if, at some moment since this time, every running node with a copy of the database had a full disk. */
export function hadNoDisk(moments: readonly Moment[], {unit}: Route, fromMs: number): boolean {
  return moments.some(({copies, running, full}, i) => {
    const live = copies.get(unit)?.filter((copy) => running.includes(copy)) ?? []
    return (moments[i + 1]?.atMs ?? Infinity) > fromMs && live.length > 0 && live.every((copy) => full.includes(copy))
  })
}

/** How often the tester has ended, suspended or cut off the master of the database between these times. A node that came back meanwhile counts again. */
export function lostMasters(moments: readonly Moment[], {unit}: Route, fromMs: number, toMs: number): number {
  const lost = new Set<string>()
  let count = 0
  for (const [i, moment] of moments.entries()) {
    const master = moment.copies.get(unit)?.[0]
    if (master === undefined || moment.atMs > toMs || (moments[i + 1]?.atMs ?? toMs) < fromMs) continue
    const reached = moment.voters.filter((name) => areLinked(moment, master, name))
    const isLost = !moment.running.includes(master) || 2 * reached.length <= moment.voters.length
    if (isLost && !lost.has(master)) count++
    if (isLost) lost.add(master)
    else lost.delete(master)
  }
  return count
}

function areLinked({cut}: Moment, a: string, b: string): boolean {
  return !cut.some(([from, to]) => (from === a && to === b) || (from === b && to === a))
}
