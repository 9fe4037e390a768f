/**
 * Describes the commands that a caller passes to `send`: where their keys are, whether they only read, and which
 * argument is their timeout. An unknown command is treated as a write whose first argument is its key. Mistaking a read
 * for a write costs a retry, but the opposite could cost data.
 *
 * The commands with keys come from the server's specs, by way of the generated key-table.ts.
 */
import {streamPlaces} from './stream-request.ts'
import {KEY_TABLE} from './key-table.ts'

export interface KeyPlaces {
  /** The keys are every `step`th argument from `first` to `last` (negative: from the end). */
  readonly first: number
  readonly last: number
  readonly step: number
  /** The index of the argument that counts the keys after it (numkeys); 0 if there is none. */
  readonly countAt: number
  /** The keys follow the word STREAMS, and BLOCK gives the timeout. */
  readonly hasStreams?: boolean
  readonly isRead: boolean
  /** The index of the timeout in seconds (negative: from the end); 0 if the command has none. */
  readonly secondsAt: number
}

const WRITE: KeyPlaces = {first: 1, last: 1, step: 1, countAt: 0, isRead: false, secondsAt: 0}
/**
 * Any node can answer these. The specs cannot tell which are harmless to repeat: PING, for one, has no `readonly` flag.
 */
const KEYLESS = [
  {
    names: 'ping echo info dbsize time cluster command randomkey keys scan role lastsave pubsub listbuckets',
    isRead: true,
  },
  {names: 'config latency slowlog commandlog client debug wait save bgsave bgrewriteaof flushall flushdb shutdown'},
  {names: 'publish requestmove dumpbucket bucketmoved script function'},
].map((row) => ({...row, first: 0, last: 0}))

const PLACES = new Map<string, KeyPlaces>(
  [...KEYLESS, ...KEY_TABLE].flatMap(({names, ...places}) =>
    names.split(' ').map((name) => [name, {...WRITE, ...places}] as const),
  ),
)

/** `name` must be in lower case. */
export function keyPlaces(name: string): KeyPlaces {
  return PLACES.get(name) ?? WRITE
}

/** Returns the indexes of the keys. `argc` includes the command's name, and `at` returns the argument at an index. */
export function keysAt(places: KeyPlaces, argc: number, at: (place: number) => string): readonly number[] {
  if (places.hasStreams) return streamPlaces(argc, at).keys
  const {first, last, step, countAt} = places
  const found: number[] = []
  const end = last < 0 ? argc + last : Math.min(last, argc - 1)
  for (let i = first; i > 0 && i <= end; i += step) found.push(i)
  // A count that is not a number yields no keys. The node rejects the command.
  const count = countAt > 0 && countAt < argc ? Number(at(countAt)) : 0
  for (let i = countAt + 1; i <= countAt + count * step && i < argc; i += step) found.push(i)
  return found
}
