/**
 * Tries whether kv can read the source's values, with one DUMP for each type and encoding among some of its keys. A
 * snapshot would show all of them, but would make the source fork.
 */
import {isError, isList, replyText} from '../../client/protocol/reply.ts'
import {RdbError} from '../../rdb/format.ts'
import {FOOT_BYTES} from '../../rdb/payload.ts'
import {RdbInput} from '../../rdb/input.ts'
import {openValue} from '../../rdb/read-value.ts'
import {ValueDigest} from '../../redis-files/value-digest.ts'
import {printable, type Source} from './source.ts'
import type {MasterFacts} from './survey.ts'

const KEYS_OF_DATABASE = 1_000
const DUMPED_BYTES_MAX = 1024 * 1024

/** Why kv cannot hold the value, or null. */
function problemOf(payload: Buffer): string | null {
  const input = new RdbInput(payload.subarray(0, -FOOT_BYTES))
  const version = payload.readUInt16LE(payload.length - FOOT_BYTES)
  try {
    const form = openValue(input, input.byte(), version)
    if (typeof form === 'string') return `kv has no ${form}`
    for (const reading = form.read(input, new ValueDigest(), version); !reading.next().done;);
    return null
  } catch (error) {
    if (error instanceof RdbError) return error.message
    throw error
  }
}

/** One sentence for each kind of value that kv cannot hold. A source that refuses the commands gives none. */
export async function unreadableKinds(source: Source, {shard, keys}: MasterFacts): Promise<string[]> {
  const connection = await source.open(shard.master)
  const tried = new Map<string, string | null>()
  try {
    for (const [db, count] of keys.entries()) {
      if (count === 0 || (db > 0 && isError(await connection.send(['SELECT', db])))) continue
      const page = await connection.send(['SCAN', 0, 'COUNT', KEYS_OF_DATABASE])
      const names = isList(page) && isList(page[1]!) ? page[1].filter((name) => Buffer.isBuffer(name)) : []
      const describe = (name: Buffer): Promise<unknown[]> =>
        Promise.all(
          [['TYPE'], ['OBJECT', 'ENCODING'], ['MEMORY', 'USAGE']].map((words) => connection.send([...words, name])),
        )
      for (const [i, [type, encoding, bytes]] of (await Promise.all(names.map(describe))).entries()) {
        const kind = [type, encoding].map((reply) => replyText(reply as Buffer)).join()
        if (tried.has(kind) || !(Number(bytes) <= DUMPED_BYTES_MAX)) continue
        const payload = await connection.send(['DUMP', names[i]!])
        if (!Buffer.isBuffer(payload) || payload.length <= FOOT_BYTES) continue
        const problem = problemOf(payload)
        tried.set(kind, problem && `kv cannot hold ${printable(names[i]!.toString())} of database ${db}: ${problem}.`)
      }
    }
  } finally {
    connection.close()
  }
  return [...tried.values()].filter((problem) => problem !== null)
}
