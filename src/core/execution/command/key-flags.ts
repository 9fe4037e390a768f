/** Describes how a request uses each of its keys, with the flags of Redis' key specifications. */
import type {KeyFlag, KeySpec} from './command.ts'
import type {Request} from '../../../resp/request.ts'

export const DESTINATION_FLAGS: readonly KeyFlag[] = ['OW', 'update']

/** No option has a longer name. */
const WORD_BYTES_MAX = 16

/** The flags of the request's `n`-th key, counted from 0. */
export function flagsOfKey(spec: KeySpec, {argc, buf, off, len}: Request, n: number): readonly KeyFlag[] {
  if (spec.destination && n > 0) return DESTINATION_FLAGS
  if (!spec.flagsFor) return spec.flagsOfEach?.[n] ?? spec.flags
  const word = (i: number): string => buf.toString('latin1', off[i], off[i]! + Math.min(len[i]!, WORD_BYTES_MAX))
  return spec.flagsFor(Array.from({length: argc - 1}, (_, i) => word(i + 1).toUpperCase()))
}

/** Every flag that a key of such a command can have. */
export function possibleFlags({flags, flagsOfEach = [], destination}: KeySpec): readonly KeyFlag[] {
  return [...flags, ...flagsOfEach.flat(), ...(destination ? DESTINATION_FLAGS : [])]
}
