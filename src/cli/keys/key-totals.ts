/** Joins the reports of many buckets and nodes into the result of `kv keys`. Its fields are those of `--json`. */
import {emptySum} from '../../base/monitoring/key-report.ts'
import type {HotKeyReport, KeyReport, KeySum, LargeKey, NamedKey, PrefixSum} from '../../base/monitoring/key-report.ts'

export interface HotKey extends NamedKey {
  readonly requestsPerSecond: number
  /** The key's share of all requests for keys, 0 to 1. */
  readonly share: number
}

/** Every list has its largest first. */
export interface KeyTotals extends KeyReport {
  readonly total: KeySum
  readonly databases: readonly (KeySum & {readonly db: number | null})[]
  /** The sum of all keys outside the listed prefixes. */
  readonly otherPrefixes: KeySum
}

export class KeyMerger {
  readonly #top: number
  readonly #prefixes = new Map<string, PrefixSum>()
  readonly #types = new Map<string, KeySum & {readonly type: string}>()
  #largest: LargeKey[] = []
  keyCount = 0

  constructor(top: number) {
    this.#top = top
  }

  /** Returns the bytes of the report. */
  add({prefixes, types, largest}: KeyReport): number {
    for (const sum of prefixes) merge(this.#prefixes, JSON.stringify([sum.db, sum.prefix]), sum)
    for (const sum of types) merge(this.#types, sum.type, sum)
    this.#largest = bySize([...this.#largest, ...largest]).slice(0, this.#top)
    const {keys, bytes} = totalOf(types)
    this.keyCount += keys
    return bytes
  }

  get totals(): KeyTotals {
    const all = bySize([...this.#prefixes.values()])
    const listed = new Set(all.filter(({prefix}) => prefix !== null).slice(0, this.#top))
    return {
      total: totalOf(all),
      databases: bySize([...Map.groupBy(all, ({db}) => db)].map(([db, sums]) => ({db, ...totalOf(sums)}))),
      types: bySize([...this.#types.values()]).map((sum) => ({...sum, ...totalOf([sum])})),
      prefixes: [...listed].map((sum) => ({...sum, ...totalOf([sum])})),
      otherPrefixes: totalOf(all.filter((sum) => !listed.has(sum))),
      largest: this.#largest,
    }
  }
}

/** The hottest keys of all nodes. */
export function hottestOf(reports: readonly HotKeyReport[], top: number): HotKey[] {
  const perSecond = (requests: number, ms: number): number => (requests * 1_000) / ms
  const all = reports.reduce((sum, {requests, ms}) => sum + perSecond(requests, ms), 0)
  return reports
    .flatMap(({keys, ms}) => keys.map(({db, key, requests}) => ({db, key, requestsPerSecond: perSecond(requests, ms)})))
    .sort((a, b) => b.requestsPerSecond - a.requestsPerSecond)
    .slice(0, top)
    .map((hot) => ({...hot, share: hot.requestsPerSecond / all}))
}

function bySize<Item extends {readonly bytes: number}>(items: Item[]): Item[] {
  return items.sort((a, b) => b.bytes - a.bytes)
}

function merge<Sum extends KeySum>(sums: Map<string, Sum>, name: string, sum: Sum): void {
  const known = sums.get(name)
  if (known) addTo(known, sum)
  else sums.set(name, {...sum})
}

function addTo(total: KeySum, sum: KeySum): void {
  total.keys += sum.keys
  total.bytes += sum.bytes
  total.keysWithoutTtl += sum.keysWithoutTtl
  total.bytesWithoutTtl += sum.bytesWithoutTtl
  total.savedBytes = (total.savedBytes ?? 0) + (sum.savedBytes ?? 0)
}

/** In whole bytes. */
function totalOf(sums: readonly KeySum[]): KeySum {
  const total = emptySum()
  for (const sum of sums) addTo(total, sum)
  return {...total, bytes: Math.round(total.bytes), bytesWithoutTtl: Math.round(total.bytesWithoutTtl)}
}
