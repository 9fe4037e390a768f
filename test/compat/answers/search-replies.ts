/** Compares the replies of FT commands by their values: numbers within a tolerance, and unordered rows as a set. */
import {plain, type Plain} from '../../core/support.ts'
import {parseReply} from '../../support/resp-split.ts'

const TOLERANCE = 1e-5
/** Libraries match these texts. */
const MATCHED = /^Syntax error|: no such index$|^Unknown [iI]ndex name$|^Index already exists$/
/** The entries of FT.INFO that are no sizes or times. */
const STATED =
  /^(index_|attributes|num_docs|hash_indexing|indexing|percent_indexed|stopwords|Index Errors|field stat|cursor)/

const pairsOf = (list: Plain): [Plain, Plain][] =>
  list instanceof Map
    ? [...list]
    : (list as Plain[]).flatMap((name, i, all) => (i % 2 === 0 ? [[name, all[i + 1]!] as [Plain, Plain]] : []))

function isNumeric(value: unknown): value is string {
  return typeof value === 'string' && /^-?\d+(\.\d+)?(e[-+]\d+)?$/.test(value)
}

function sorted<Item>(items: readonly Item[]): Item[] {
  const rough = (_: string, value: unknown): unknown =>
    isNumeric(value) ? Math.round(1e3 * Number(value)) : value === '-nan' ? 'nan' : value
  return items
    .map((item) => ({item, text: JSON.stringify(item, rough)}))
    .sort((a, b) => (a.text < b.text ? -1 : 1))
    .map(({item}) => item)
}

/** The fields of a large hash, and the values of TOLIST, have no order. */
function fieldsOf(fields: Plain): Plain {
  if (!Array.isArray(fields) && !(fields instanceof Map)) return fields
  return sorted(pairsOf(fields).map(([name, value]) => [name, Array.isArray(value) ? sorted(value) : value]))
}

function resultsOf(words: readonly string[], reply: Plain): Plain {
  const order = (rows: Plain[]): Plain[] => (words.includes('SORTBY') ? rows : sorted(rows))
  if (reply instanceof Map) {
    const rowOf = (row: Plain): Plain => pairsOf(row).map(([name, value]) => [name, fieldsOf(value)])
    return pairsOf(reply).map(([name, value]) => [
      name,
      name === 'results' ? order((value as Plain[]).map(rowOf)) : value,
    ])
  }
  const [total, ...rest] = reply as Plain[]
  const has = (option: string): number => Number(words.includes(option))
  const width = has('FT.AGGREGATE') || 2 + has('WITHSCORES') + has('WITHSORTKEYS') - has('NOCONTENT')
  return [
    total!,
    order(Array.from({length: rest.length / width}, (_, i) => rest.slice(i * width, (i + 1) * width).map(fieldsOf))),
  ]
}

/** The part of a reply that counts. */
export function essenceOf(request: readonly string[], bytes: Buffer): Plain {
  const words = request.map((word) => word.toUpperCase())
  const reply = plain(parseReply(bytes))
  if (typeof reply === 'object' && reply !== null && 'error' in reply)
    return `error: ${MATCHED.exec(reply.error)?.[0] ?? ''}`
  if (words[0] === 'FT.INFO') {
    const ofRedis = pairsOf(reply).filter(([name]) => name !== 'percent_linked' && name !== 'aliases')
    return ofRedis.map(([name, value]) => (STATED.test(name as string) ? [name, value] : name))
  }
  if (words.includes('WITHCURSOR'))
    return (reply as Plain[]).map((part, i) => (i === 0 ? resultsOf(words, part) : part))
  return words[0] === 'FT.SEARCH' || words[0] === 'FT.AGGREGATE' ? resultsOf(words, reply) : reply
}

/** C prints the sign of a NaN, which depends on the processor. */
export function isSameEssence(got: unknown, wanted: unknown): boolean {
  if (got instanceof Map && wanted instanceof Map) return isSameEssence([...got], [...wanted])
  if (Array.isArray(got) && Array.isArray(wanted))
    return got.length === wanted.length && got.every((one, i) => isSameEssence(one, wanted[i]))
  if (isNumeric(got) && isNumeric(wanted))
    return Math.abs(Number(got) - Number(wanted)) <= TOLERANCE * Math.max(1, Math.abs(Number(wanted)))
  return got === (wanted === '-nan' ? 'nan' : wanted)
}
