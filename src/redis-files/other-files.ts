/** Identifies a file that turned out not to be from Redis, by its first bytes. */
import {KvError} from '../errors.ts'

const FETCH = 'This fetches an RDB from a running server: redis-cli -h HOST --rdb FILE'
const UNPACK = 'Unpack it first. kv itself unpacks only gzip.'
const BINARY = 'Copy it again, as a binary file. In PowerShell do not redirect it with >.'

/** Each pattern matches the file's first bytes, in hex. */
const KINDS: readonly (readonly [start: RegExp, what: string, hint: string])[] = [
  [/^$/, 'it is empty', FETCH],
  [/^(28b52ffd|fd377a585a|425a68|04224d18|504b0304)/, 'it is compressed with zstd, xz, bzip2, lz4 or zip', UNPACK],
  [/^(fffe|feff|efbbbf)/, 'it was saved as text, with a byte order mark', BINARY],
  [/^2a(3\d)+(0a|0d0d)/, 'its line ends were changed', BINARY],
  [/^(894b56|4b56)/, 'it is a backup or savefile of kv', 'Use kv restore FILE, or kv node start --load FILE.'],
]

export function notOfRedis(name: string, head: Buffer): KvError {
  const [, what, hint = FETCH] = KINDS.find(([start]) => start.test(head.toString('hex'))) ?? []
  const text = `${name} is no RDB or append-only file of Redis or Valkey${what ? `: ${what}` : ''}.`
  return new KvError('E_REDIS_FILE', text, hint)
}
