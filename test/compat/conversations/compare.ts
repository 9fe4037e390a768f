/**
 * Compares what one client has received in one step. Replies must be equal and in order, and so must the pushes of each
 * source. The place of a push between replies depends on timing even on one server. It matters only to a cache, which
 * must not keep a value that it was told to drop before it got it; `staleKeys` checks that.
 */
import {ALLOWED, type Allowance, type Invalidated, type Received} from './allowed.ts'
import type {Client} from './client.ts'
import type {Frame} from './frame.ts'
import type {Request} from './step.ts'

/** The frames from the first unequal one on. If `got` is empty, the wanted frames may still come. */
export interface Mismatch extends Received {
  readonly equalCount: number
}

export function mismatchOf(
  received: Received,
  invalidated: Invalidated,
  sent: readonly Request[],
  allowances: readonly Allowance[],
): Mismatch | null {
  const relaxed = allowances.reduce((last, name) => ALLOWED[name].relax?.(last, invalidated, sent) ?? last, received)
  const bySource = (frames: readonly Frame[]): Map<string, Frame[]> =>
    Map.groupBy(frames, ({kind, source}) => (kind === 'reply' || kind === 'close' ? '' : `${kind} ${source}`))
  const [allWanted, allGot] = [bySource(relaxed.wanted), bySource(relaxed.got)]
  const mismatches = [...new Set([...allWanted.keys(), ...allGot.keys()])].flatMap((source) => {
    const [wanted, got] = [allWanted.get(source) ?? [], allGot.get(source) ?? []]
    let equalCount = 0
    while (equalCount < wanted.length && wanted[equalCount]!.text === got[equalCount]?.text) equalCount++
    if (equalCount === Math.max(wanted.length, got.length)) return []
    return [{wanted: wanted.slice(equalCount), got: got.slice(equalCount), equalCount}]
  })
  return mismatches.find(({got}) => got.length > 0) ?? mismatches[0] ?? null
}

/** The keys that Valkey's client has dropped from its cache in this step, and that the other client still has. */
export function staleKeys(wanted: Pick<Client, 'frames' | 'cache'>, cache: Client['cache']): string[] {
  const named = new Set(wanted.frames.filter(({kind}) => kind === 'invalidation').map(({key}) => key))
  // A flush leaves a cached nil true.
  const isFlushed = (key: string): boolean => named.has(undefined) && cache.entries.get(key) === 'value'
  return [...cache.entries.keys()].filter((key) => (named.has(key) || isFlushed(key)) && !wanted.cache.entries.has(key))
}

/**
 * BCAST names a key once for each turn of the server in which it has changed, so the cuts decide how often. `earlier`
 * has the keys of past steps, whose repeats may still arrive.
 */
export function withoutRepeatedBroadcasts({wanted, got}: Received, earlier: ReadonlySet<string>): Received {
  const once = (frames: readonly Frame[], seen: Set<string>): Frame[] =>
    frames.filter(({kind, source}) => kind !== 'invalidation' || (!seen.has(source) && seen.add(source)))
  const due = new Set(wanted.map(({source}) => source))
  return {wanted: once(wanted, new Set()), got: once(got, new Set([...earlier].filter((key) => !due.has(key))))}
}

/** A client that is closed for not reading gets as much as the kernel had buffered. That part must have no gap. */
export function commonStart({wanted, got}: Received): Received {
  const count = Math.min(...[wanted, got].map((frames) => frames.filter(({kind}) => kind !== 'close').length))
  const start = (frames: readonly Frame[]): Frame[] => frames.filter(({kind}, i) => i < count || kind === 'close')
  return {wanted: start(wanted), got: start(got)}
}
