/** A data command with the facts by which it is routed. Pure. */
import {keyPlaces, keysAt} from '../../../client/commands/key-positions.ts'
import {WITHOUT_KEYS} from '../../../client/commands/key-table.ts'

/** Routing looks only at short words, so longer ones are not decoded. */
const TEXT_BYTES_MAX = 256
const KEYLESS: ReadonlySet<string> = new Set(WITHOUT_KEYS.join(' ').toUpperCase().split(' '))

export interface Request {
  readonly words: readonly Buffer[]
  /** The beginning of each word, in upper case. */
  readonly texts: readonly string[]
  /** The first of `texts`. */
  readonly name: string
  readonly keys: readonly Buffer[]
  /** The request changes nothing, so it may be retried even if the first attempt ran. */
  readonly isRead: boolean
}

/** `isReadOnly`: the server lists the command as read-only. */
export function requestOf(given: readonly (string | Buffer)[], isReadOnly = false): Request {
  const words = given.map((word) => (typeof word === 'string' ? Buffer.from(word) : word))
  const texts = words.map((word) => word.toString('latin1', 0, TEXT_BYTES_MAX).toUpperCase())
  const name = texts[0]!
  const places = keyPlaces(name.toLowerCase())
  const isDebugOfKeys = name === 'DEBUG' && ['OBJECT', 'DIGEST-VALUE'].includes(texts[1] ?? '')
  const at = KEYLESS.has(name) ? [] : keysAt(places, words.length, (place) => texts[place]!)
  const keys = isDebugOfKeys ? words.slice(2) : at.map((place) => words[place]!)
  return {words, texts, name, keys, isRead: isReadOnly || (places.isRead && name !== 'CLUSTER')}
}
