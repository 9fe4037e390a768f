/** Bucket ranges as users and Raft entries write them: `0-99,200,300-400`, ascending, without overlap. */
import {BUCKET_COUNT} from '../constants.ts'

/** `buckets`: ascending, each once. */
export function formatBuckets(buckets: readonly number[]): string {
  const parts: string[] = []
  for (let i = 0; i < buckets.length; i++) {
    const first = buckets[i]!
    while (i + 1 < buckets.length && buckets[i + 1] === buckets[i]! + 1) i++
    parts.push(formatRange(first, buckets[i]!))
  }
  return parts.join(',')
}

/** Returns the ranges of each owner's buckets. `owners` has one owner for each bucket. */
export function formatByOwner(owners: Uint8Array): Map<number, string> {
  const texts = new Map<number, string>()
  for (let first = 0, last = 0; first < owners.length; first = ++last) {
    const owner = owners[first]!
    while (last + 1 < owners.length && owners[last + 1] === owner) last++
    const [before, range] = [texts.get(owner), formatRange(first, last)]
    texts.set(owner, before === undefined ? range : `${before},${range}`)
  }
  return texts
}

function formatRange(first: number, last: number): string {
  return first === last ? `${first}` : `${first}-${last}`
}

/** All buckets of which this is true, ascending. */
export function bucketsWhere(isWanted: (bucket: number) => boolean): number[] {
  const buckets: number[] = []
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (isWanted(bucket)) buckets.push(bucket)
  return buckets
}

/** Parses ranges into ascending buckets. Returns null if the text is invalid, and no buckets if it is empty. */
export function parseBuckets(text: string): number[] | null {
  const buckets: number[] = []
  if (text === '') return buckets
  for (const part of text.split(',')) {
    const match = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(part)
    if (!match) return null
    const first = Number(match[1])
    const last = match[2] === undefined ? first : Number(match[2])
    const isAscending = buckets.length === 0 || first > buckets[buckets.length - 1]!
    if (last < first || last >= BUCKET_COUNT || !isAscending) return null
    for (let bucket = first; bucket <= last; bucket++) buckets.push(bucket)
  }
  return buckets
}
