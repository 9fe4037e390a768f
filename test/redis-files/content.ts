/** All that a server or a standalone port has, in a form that is equal wherever the data is. */
import {encodeCommand, withConnection, type Arg} from '../support/raw-connection.ts'
import {parseReply} from '../support/resp-split.ts'
import {plain, type Plain} from '../core/support.ts'

export type Content = Record<string, unknown>
type Ask = (...args: Arg[]) => Promise<Plain>

/** Of XINFO STREAM FULL: what only some servers say, or what RDB's portable form lacks. */
const NOT_COMPARED = /^(radix-|idmp-|pids-|iids-|nacked-|active-time|recorded-first|lag)/

/** Sends the commands at once. Throws if one is refused. */
export function runAll(port: number, commands: readonly (readonly Arg[])[]): Promise<void> {
  return withConnection(port, async (connection) => {
    connection.write(Buffer.concat(commands.map(encodeCommand)))
    const refused = (await connection.replies(commands.length, 60_000)).find((reply) => reply[0] === 45)
    if (refused) throw new Error(refused.toString())
  })
}

function pairs(reply: Plain): [string, Plain][] {
  const items = reply as Plain[]
  return items.flatMap((item, i) => (i % 2 === 0 ? [[item as string, items[i + 1]!] as [string, Plain]] : []))
}

function facts(reply: Plain): unknown {
  const nested = (name: string, value: Plain): unknown =>
    name === 'groups' || name === 'consumers' ? (value as Plain[]).map(facts) : value
  const kept = pairs(reply).filter(([name]) => !NOT_COMPARED.test(name))
  return Object.fromEntries(kept.map(([name, value]) => [name, nested(name, value)]))
}

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')

async function hashOf(ask: Ask, key: Buffer): Promise<unknown> {
  const fields = pairs(await ask('HGETALL', key)).sort(([a], [b]) => (a < b ? -1 : 1))
  const times = await ask('HPEXPIRETIME', key, 'FIELDS', fields.length, ...fields.map(([name]) => bytes(name)))
  return fields.map((field, i) => [...field, Array.isArray(times) ? times[i] : -1])
}

async function valueOf(ask: Ask, key: Buffer, type: Plain): Promise<unknown> {
  if (type === 'string') return ask('GET', key)
  if (type === 'list') return ask('LRANGE', key, 0, -1)
  if (type === 'set') return ((await ask('SMEMBERS', key)) as string[]).sort()
  if (type === 'hash') return hashOf(ask, key)
  if (type === 'stream') return facts(await ask('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0))
  if (type !== 'zset') return null
  const scored = pairs(await ask('ZRANGE', key, 0, -1, 'WITHSCORES'))
  return scored.map(([member, score]) => [member, Number((score as string).replace('inf', 'Infinity'))])
}

export function contentOf(port: number, databases = 16): Promise<Content> {
  return withConnection(port, async (connection) => {
    const ask: Ask = async (...args) => plain(parseReply(bytes(await connection.call(...args))))
    const libraries = (await ask('FUNCTION', 'LIST', 'WITHCODE')) as Plain[][]
    const content: Content = {libraries: libraries.map((library) => library.at(-1))}
    for (let db = 0; db < databases; db++) {
      await ask('SELECT', db)
      for (const name of (await ask('KEYS', '*')) as string[]) {
        const [key, type] = [bytes(name), await ask('TYPE', bytes(name))]
        content[`${db} ${name}`] = [type, await ask('PEXPIRETIME', key), await valueOf(ask, key, type)]
      }
    }
    return content
  })
}

/** As `contentOf`, with hashes whose fields never expire. */
export function withoutFieldExpiries(content: Content): Content {
  const entries = Object.entries(content).map(([name, found]) => {
    const [type, at, value] = found as [string, number, unknown[][]]
    return [name, type === 'hash' ? [type, at, value.map(([field, text]) => [field, text, -1])] : found] as const
  })
  return Object.fromEntries(entries)
}
