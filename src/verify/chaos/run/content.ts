/** Reads the tester's keys from a cluster with an ordinary client, and compares two such readings. */
import {Router} from '../../../client/routing/router.ts'
import {isError, isList, replyText, type Reply} from '../../../client/protocol/reply.ts'
import {pause} from '../deadline.ts'
import {storedKey, type Ports} from '../../workload/databases.ts'
import type {Address} from '../../../base/address.ts'
import type {WorkKey} from '../../workload/workload.ts'
import type {Access} from '../../../client/connection/access.ts'

const AT_A_TIME = 500
const TRIES = 5
const PAUSE_MS = 200
const NAMES_MAX = 5

/** By key as it is stored. */
export type Content = ReadonlyMap<string, string>

/** Reads every key of the workload, with retries. Errors: those of the connection, if they persist; E_REPLY. */
export async function readContent(
  addresses: readonly Address[],
  keys: readonly WorkKey[],
  {access, ...ports}: Ports & {readonly access?: Access | undefined},
): Promise<Content> {
  let lastError: unknown
  for (let i = 0; i < TRIES; i++) {
    try {
      return await readOnce(addresses, keys, ports, access)
    } catch (error) {
      lastError = error
      await pause(PAUSE_MS)
    }
  }
  throw lastError
}

async function readOnce(
  addresses: readonly Address[],
  keys: readonly WorkKey[],
  ports: Ports,
  access: Access | undefined,
): Promise<Content> {
  const client = await Router.connect(addresses, {resp: 2, ...access})
  try {
    const requests = keys.flatMap(readingsOf).map(({name, key, request}) => {
      const stored = storedKey(key, ports)
      return {name, key: stored, request: request.map((word) => (word === key ? stored : word))}
    })
    const content = new Map<string, string>()
    for (let at = 0; at < requests.length; at += AT_A_TIME) {
      const some = requests.slice(at, at + AT_A_TIME)
      const replies = await Promise.all(some.map(({request, key}) => client.send(request, key)))
      replies.forEach((reply, i) => content.set(some[i]!.name, textOf(reply, some[i]!.request[0]!)))
    }
    return content
  } finally {
    await client.close()
  }
}

/** The requests that read one key. `name` is the key under which a reply is stored in the `Content`. */
function readingsOf(
  one: WorkKey,
): {readonly name: string; readonly key: string; readonly request: readonly string[]}[] {
  const values = requestsOf(one).map((request) => ({name: request[1]!, key: request[1]!, request}))
  return [...values, ...(one.alsoRead ?? []).map((request) => ({name: request.join(' '), key: one.key, request}))]
}

function requestsOf({kind, key, read}: WorkKey): (readonly string[])[] {
  if (read) return [read]
  if (kind === 'field' || kind === 'search') return [['HGETALL', key]]
  if (kind === 'json') return [['JSON.GET', key]]
  if (kind === 'score') return [['ZRANGE', key, '0', '-1', 'WITHSCORES']]
  if (kind !== 'pair' && kind !== 'transfer') return [['GET', key]]
  return [
    ['GET', `{${key}}a`],
    ['GET', `{${key}}b`],
  ]
}

/** Hash fields and set members have no order, so they are sorted. */
function textOf(reply: Reply, command: string): string {
  if (isError(reply)) throw new Error(reply.text)
  if (reply === null) return '(nothing)'
  if (!isList(reply)) return replyText(reply) ?? '(?)'
  const parts = reply.map((part) => textOf(part, command))
  if (parts.length === 0) return '(nothing)'
  if (command === 'SMEMBERS') return parts.sort().join(' ')
  if (command !== 'HGETALL') return parts.join(' ')
  const fields = Array.from({length: parts.length / 2}, (_, i) => `${parts[2 * i]!}=${parts[2 * i + 1]!}`)
  return fields.sort().join(' ')
}

/** The first differences, one sentence each, and how many there are. */
export function differences(
  expected: Content,
  found: Content,
): {readonly count: number; readonly first: readonly string[]} {
  const first: string[] = []
  let count = 0
  for (const [key, value] of expected) {
    const other = found.get(key) ?? '(nothing)'
    if (other === value) continue
    count++
    if (first.length < NAMES_MAX) first.push(`${key}: expected ${brief(value)}, found ${brief(other)}`)
  }
  return {count, first}
}

const BRIEF_CHARS = 60

function brief(text: string): string {
  return text.length > BRIEF_CHARS ? `${text.slice(0, BRIEF_CHARS)}...` : text
}
