/**
 * Classifies each request by its command, which determines how the proxy may send and repeat it.
 *
 * Hot path: `npm run bench -- proxy`. A name is found by its bytes, and only a subcommand becomes a string.
 */
import {KIND_TABLE} from './kind-table.ts'
import {WAKING_COMMANDS} from '../../protocol/spread-rules.ts'
import {keyPlaces, type KeyPlaces} from '../../client/commands/key-positions.ts'
import {keyBucket} from '../../base/crc16.ts'
import {parseSafeInteger} from '../../base/numbers.ts'
import type {Request} from '../../resp/request.ts'

/**
 *   read, write                    use the selected database. Writes travel in batches, with the reads between them
 *   blockingRead, blockingWrite    like read and write, but each is sent alone
 *   harmless                       changes nothing, and is sent again after a lost connection
 *   setting                        changes only the connection, and is repeated on the next connection
 *   publish                        is sent again under the same name, which lets nodes drop the duplicate message
 *   unrepeatable                   has an effect and leaves no receipt. Unknown commands count as this kind
 *   refused                        the proxy does not relay it
 */
export type Kind =
  | 'read'
  | 'write'
  | 'blockingRead'
  | 'blockingWrite'
  | 'harmless'
  | 'setting'
  | 'publish'
  | 'unrepeatable'
  | 'refused'
  | 'subscribe'
  | 'monitor'
  | 'multi'
  | 'exec'
  | 'discard'
  | 'watch'
  | 'unwatch'
  | 'reset'
  | 'quit'

export interface KnownCommand {
  /** The command's name in lower case. A subcommand has the form `client|id`. */
  readonly name: string
  readonly kind: Kind
  /** A script can return any error, so the proxy cannot infer the node's state from its errors. */
  readonly isScript: boolean
  /** Where its keys are, if it may take a lane (core/routing/plain.ts). */
  readonly laneKeys: KeyPlaces | null
  readonly mayWake: boolean
  /** True if it writes, and its reply is a number, an id or OK. SET with GET is the exception. */
  readonly hasShortReply: boolean
  /** Null if the command has no subcommands. */
  subcommands: Map<string, KnownCommand> | null
}

export const UNKNOWN_COMMAND: KnownCommand = {
  name: '',
  kind: 'unrepeatable',
  isScript: false,
  laneKeys: null,
  mayWake: false,
  hasShortReply: false,
  subcommands: null,
}

const SHORT_REPLY =
  /^([lr]pushx?|[lx]trim|[sxz]add|(geo|pf)add|[lsz]rem|zremrangeby.*|[hz]?incr(by)?|decr(by)?|h?m?set|p?setex|p?expire(at)?|[hx]?del|unlink)$/
const NAME_BYTES_MAX = 32
/** The size of the hash table: a power of two, several times the number of commands. */
const PLACES = 2048
const BY_HASH = new Array<KnownCommand | null>(PLACES).fill(null)
const LOWER = Uint8Array.from({length: 256}, (_, byte) => (byte >= 65 && byte <= 90 ? byte + 32 : byte))

fillTable()

export function commandOf({argc, buf, off, len}: Request): KnownCommand {
  const command = find(buf, off[0]!, len[0]!)
  if (command.subcommands === null || argc < 2 || len[1]! > NAME_BYTES_MAX) return command
  return command.subcommands.get(buf.toString('latin1', off[1], off[1]! + len[1]!).toLowerCase()) ?? command
}

export interface KeyBuckets {
  /** The bucket of the request's first key, or -1 if it cannot take a lane. */
  bucket: number
  /** True if another key is in another bucket. */
  crosses: boolean
}

/** Fills in `found`. The request's master checks its keys again. */
export function findBuckets({laneKeys}: KnownCommand, {argc, buf, off, len}: Request, found: KeyBuckets): void {
  if (laneKeys === null) return
  const {first, last, step, countAt} = laneKeys
  const counted = countAt > 0 && countAt < argc ? parseSafeInteger(buf, off[countAt]!, len[countAt]!) * step : 0
  const end = Math.min(countAt > 0 ? countAt + counted : last < 0 ? argc + last : last, argc - 1)
  for (let i = first || countAt + 1; i <= end && !found.crosses; i += i === countAt ? 1 : step) {
    if (i === countAt) continue
    const own = keyBucket(buf, off[i]!, len[i]!)
    if (found.bucket < 0) found.bucket = own
    else found.crosses = own !== found.bucket
  }
}

export function isBlocking(kind: Kind): boolean {
  return kind === 'blockingWrite' || kind === 'blockingRead'
}

export function usesDatabase(kind: Kind): boolean {
  return kind === 'read' || kind === 'write' || kind === 'watch' || isBlocking(kind)
}

/** True if running such a request twice differs from running it once. */
export function hasEffect(kind: Kind): boolean {
  return kind === 'write' || kind === 'unrepeatable' || kind === 'publish' || kind === 'blockingWrite'
}

function find(bytes: Buffer, from: number, length: number): KnownCommand {
  if (length > NAME_BYTES_MAX) return UNKNOWN_COMMAND
  for (let place = hashOf(bytes, from, length); ; place = (place + 1) % PLACES) {
    const command = BY_HASH[place] ?? null
    if (command === null) return UNKNOWN_COMMAND
    const {name} = command
    if (name.length !== length) continue
    let i = 0
    while (i < length && name.charCodeAt(i) === LOWER[bytes[from + i]!]) i++
    if (i === length) return command
  }
}

function hashOf(bytes: Buffer, from: number, length: number): number {
  let hash = 0
  for (let i = 0; i < length; i++) hash = (hash * 31 + LOWER[bytes[from + i]!]!) & (PLACES - 1)
  return hash
}

function fillTable(): void {
  const commands = KIND_TABLE.flatMap((row) =>
    row.names.split(' ').map((name): KnownCommand => ({
      name,
      kind: row.kind,
      isScript: 'isScript' in row,
      laneKeys: 'takesLane' in row || row.kind === 'watch' ? keyPlaces(name.split('|')[0]!) : null,
      mayWake: WAKING_COMMANDS.has(name) || 'isScript' in row,
      hasShortReply: SHORT_REPLY.test(name),
      subcommands: null,
    })),
  )
  for (const command of commands.filter(({name}) => !name.includes('|'))) {
    const prefix = `${command.name}|`
    const family = commands.filter(({name}) => name.startsWith(prefix))
    if (family.length > 0) command.subcommands = new Map(family.map((one) => [one.name.slice(prefix.length), one]))
    let place = hashOf(Buffer.from(command.name), 0, command.name.length)
    while (BY_HASH[place] !== null) place = (place + 1) % PLACES
    BY_HASH[place] = command
  }
}
