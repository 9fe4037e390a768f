/** The result of `kv keys` for a terminal and as JSON. */
import {isUtf8} from 'node:buffer'
import type {ChalkInstance} from 'chalk'
import {NO_PREFIX, type KeySum, type NamedKey} from '../../base/monitoring/key-report.ts'
import {counted, formatBytes, formatCount} from '../../tools/text/units.ts'
import {quoteBytes} from '../../resp/quote.ts'
import {renderTable, type Column} from '../output/table.ts'
import type {ClusterKeys} from './cluster-keys.ts'
import type {KeyTotals} from './key-totals.ts'

/** A file has only the totals. */
export type KeysResult = KeyTotals & Partial<ClusterKeys>

const NAME_CHARS_MAX = 60
const SUM_COLUMNS: readonly Column[] = [
  {title: 'KEYS', align: 'right'},
  {title: 'MEMORY', align: 'right'},
  {title: 'SHARE', align: 'right', rank: 1},
  {title: 'NO TTL', align: 'right', rank: 2},
]
const LARGEST_COLUMNS: readonly Column[] = [
  {title: 'LARGEST KEY'},
  {title: 'TYPE', rank: 1},
  {title: 'MEMORY', align: 'right'},
  {title: 'ELEMENTS', align: 'right', rank: 2},
  {title: 'TTL', rank: 3},
]
const HOTTEST_COLUMNS: readonly Column[] = [
  {title: 'HOTTEST KEY'},
  {title: 'REQUESTS/S', align: 'right'},
  {title: 'SHARE', align: 'right', rank: 1},
]

export function keysText(result: KeysResult, style: ChalkInstance, width: number): string {
  const {total, databases, types, prefixes, otherPrefixes, largest, hottest} = result
  if (total.keys === 0) return 'No keys.'
  const table = (columns: readonly Column[], rows: readonly string[][]): string =>
    renderTable(columns, rows, style.bold, width)
  const sums = (title: string, rows: readonly (readonly [string, KeySum])[]): string =>
    table(
      [{title}, ...SUM_COLUMNS],
      rows.map(([name, sum]) => [name, ...sumCells(sum, total)]),
    )
  const hasDatabases = databases.some(({db}) => db !== null)
  const inDatabase = (db: number | null, text: string): string =>
    db === null || databases.length === 1 ? text : `${style.dim(`db${db}`)} ${text}`
  const nameOf = ({db, key}: NamedKey): string => inDatabase(db, nameText(key))
  const prefixRows = prefixes.map(
    (sum) => [inDatabase(sum.db, sum.prefix === NO_PREFIX ? '(no prefix)' : nameText(sum.prefix!)), sum] as const,
  )
  const largestRows = largest.map((key) => [
    ...[nameOf(key), key.type, formatBytes(key.bytes)],
    ...[key.elements === null ? '-' : formatCount(key.elements), key.hasTtl ? 'yes' : 'no'],
  ])
  const hottestRows = hottest?.map((key) => [nameOf(key), rateText(key.requestsPerSecond), percent(key.share, 1)])
  const databaseRows = databases.map((sum) => [sum.db === null ? '(cluster port)' : `db${sum.db}`, sum] as const)
  return [
    summary(result, style),
    ...(hasDatabases ? [sums('DATABASE', databaseRows)] : []),
    sums('PREFIX', otherPrefixes.keys > 0 ? [...prefixRows, ['(others)', otherPrefixes]] : prefixRows),
    sums(
      'TYPE',
      types.map((sum) => [sum.type, sum]),
    ),
    table(LARGEST_COLUMNS, largestRows),
    ...(hottestRows?.length === 0 ? ['No hottest keys: no client used a key while requests were counted.'] : []),
    ...(hottestRows?.length ? [table(HOTTEST_COLUMNS, hottestRows)] : []),
  ].join('\n\n')
}

function summary({total, bytesWithReplicas = 0}: KeysResult, style: ChalkInstance): string {
  const replicas = bytesWithReplicas > total.bytes + 1 ? `, and ${formatBytes(bytesWithReplicas)} with replicas` : ''
  const [keys, bytes] = [percent(total.keysWithoutTtl, total.keys), percent(total.bytesWithoutTtl, total.bytes)]
  const head = style.bold(`${counted(total.keys, 'key')} in ${formatBytes(total.bytes)} of memory`)
  const saving = total.savedBytes ? ` Compression saves ${formatBytes(total.savedBytes)} in each copy.` : ''
  return `${head}${replicas}.${saving}\nWithout a TTL: ${keys} of the keys, ${bytes} of the memory.`
}

function sumCells({keys, bytes, bytesWithoutTtl}: KeySum, total: KeySum): string[] {
  return [formatCount(keys), formatBytes(bytes), percent(bytes, total.bytes), percent(bytesWithoutTtl, bytes)]
}

/** Never rounds to 100% or 0%: it shows >99% and <1% instead. */
function percent(part: number, whole: number): string {
  const rounded = Math.round((100 * part) / whole)
  return rounded === 0 && part > 0 ? '<1%' : rounded === 100 && part < whole ? '>99%' : `${rounded}%`
}

function rateText(perSecond: number): string {
  return perSecond < 10 ? perSecond.toFixed(1) : formatCount(perSecond)
}

/** Quoted and escaped as the console does it, unless it is a plain word. */
export function nameText(name: string): string {
  // A node cuts a long name at a fixed byte, which may be inside a character.
  const whole = name.replace(/[\xc2-\xf4][\x80-\xbf]*(?=\.{3}$)/, (last) =>
    isUtf8(Buffer.from(last, 'latin1')) ? last : '',
  )
  const quoted = quoteBytes(Buffer.from(whole, 'latin1'))
  const chars = [...(/^"[^\s\\]+"$/.test(quoted) ? quoted.slice(1, -1) : quoted)]
  return chars.length > NAME_CHARS_MAX ? `${chars.slice(0, NAME_CHARS_MAX - 3).join('')}...` : chars.join('')
}

/** Names are text. One that is not UTF-8 also comes as base64. */
export function keysJson(result: KeysResult): object {
  const named = (field: string, name: string): object => {
    const bytes = Buffer.from(name, 'latin1')
    return {[field]: bytes.toString(), ...(!isUtf8(bytes) && {[`${field}Base64`]: bytes.toString('base64')})}
  }
  const withName = (key: NamedKey): object => ({...key, ...named('key', key.key)})
  return {
    ...result,
    prefixes: result.prefixes.map((sum) => ({...sum, ...named('prefix', sum.prefix!)})),
    largest: result.largest.map(withName),
    hottest: result.hottest?.map(withName) ?? null,
  }
}
