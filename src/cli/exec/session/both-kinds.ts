/**
 * KEYS, SCAN, DBSIZE, RANDOMKEY and FT._LIST over database 0 and the untagged keys together (key-finder.ts). The
 * cluster ports also list the keys of the other databases, and those are left out.
 */
import {isError, isList, replyText, type Reply} from '../../../client/protocol/reply.ts'
import {askAllMasters, type Masters} from './all-keys.ts'
import {requestOf, type Request} from './request.ts'
import type {KeyFinder} from './key-finder.ts'
import type {PortSession} from './port-session.ts'

/** Stands for database 0 among the masters. SCAN's cursor must not depend on which standalone port answers. */
const ZERO = {host: '', port: 1}

export interface BothKinds {
  readonly cluster: PortSession
  readonly standalone: PortSession
  readonly finder: KeyFinder
}

/** Errors: those of any request. */
export async function askBothKinds(request: Request, {cluster, standalone, finder}: BothKinds): Promise<Reply> {
  const {name, words} = request
  await cluster.look()
  const untagged = (names: Reply): Reply =>
    isList(names) ? names.filter((key) => !Buffer.isBuffer(key) || !finder.isTagged(key)) : names
  const ask: Masters['ask'] = async (address, args) => {
    if (address === ZERO) return (await standalone.send(requestOf(args.map(bytesOf)))).reply
    const {reply} = await cluster.sendTo(address, args)
    return String(args[0]).toUpperCase() === 'SCAN' && isList(reply)
      ? [reply[0]!, untagged(reply[1]!)]
      : untagged(reply)
  }
  const masters = {addresses: [ZERO, ...(name === 'FT._LIST' ? [cluster.home] : cluster.masters)], ask}
  if (name === 'SCAN') return askAllMasters(words, masters)
  if (name === 'KEYS' || name === 'FT._LIST') return distinct(await gather(words, masters))
  const own = await ask(ZERO, words)
  if (isError(own)) return own
  const {untaggedKeys, zeroKeys, isComplete} = await finder.census()
  if (name === 'DBSIZE')
    return isComplete ? Number(own) + untaggedKeys : {kind: 'error', text: 'CLUSTERDOWN A master does not answer'}
  const isOfZero = own !== null && Math.random() * (untaggedKeys + zeroKeys) < zeroKeys
  return isOfZero ? own : ((await someKey({addresses: cluster.masters, ask})) ?? own)
}

function bytesOf(word: unknown): Buffer {
  return Buffer.isBuffer(word) ? word : Buffer.from(String(word))
}

async function gather(words: readonly Buffer[], {addresses, ask}: Masters): Promise<Reply> {
  const replies = await Promise.all(addresses.map((address) => ask(address, words)))
  return replies.find(isError) ?? replies.flatMap(itemsOf)
}

function itemsOf(reply: Reply): readonly Reply[] {
  if (isList(reply)) return reply
  return typeof reply === 'object' && reply !== null && 'items' in reply ? reply.items : []
}

function distinct(names: Reply): Reply {
  if (!isList(names)) return names
  return [...new Map(names.map((name) => [bytesOf(name).toString('latin1'), name])).values()]
}

/** A random key from the first page of SCAN that has any. RANDOMKEY would mostly return keys of other databases. */
async function someKey(masters: Masters): Promise<Reply | undefined> {
  for (let cursor = '0'; ;) {
    const page = await askAllMasters(['SCAN', cursor, 'COUNT', 1_000], masters)
    if (!isList(page)) return page
    const names = itemsOf(page[1]!)
    if (names.length > 0) return names[Math.floor(Math.random() * names.length)]
    cursor = replyText(page[0]) ?? '0'
    if (cursor === '0') return undefined
  }
}
