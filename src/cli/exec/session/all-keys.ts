/**
 * Data commands that cover all keys. Each master has only its own share, so the masters are asked in turn and their
 * replies are merged: numbers are added, and lists joined.
 *
 * SCAN goes through the masters in the order of their addresses. Its cursor is the node's cursor times 1,000, plus the
 * node's index. So it stays one number, with 0 for the beginning and the end.
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import {isError, isList, replyText, type Reply} from '../../../client/protocol/reply.ts'
import {KvError} from '../../../errors.ts'
import type {Argument} from '../../../resp/request-encoder.ts'

const ABOUT_ALL_KEYS: ReadonlySet<string> = new Set(
  'BGSAVE DBSIZE FLUSHALL FLUSHDB KEYS RANDOMKEY SAVE SCAN'.split(' '),
)
const SCAN_NODES_MAX = 1_000n

export function isAboutAllKeys(name: string): boolean {
  return ABOUT_ALL_KEYS.has(name.toUpperCase())
}

export interface Masters {
  readonly addresses: readonly Address[]
  readonly ask: (address: Address, words: readonly Argument[]) => Promise<Reply>
}

/**
 * The merged reply of all masters. An error reply from one node becomes the whole reply. Errors: those of `ask`,
 * E_PARTIAL if only some nodes are emptied or saved.
 */
export function askAllMasters(words: readonly Argument[], masters: Masters): Promise<Reply> {
  const name = String(words[0]).toUpperCase()
  if (name === 'SCAN') return scan(words, masters)
  if (name === 'RANDOMKEY') return randomKey(words, masters)
  if (name.endsWith('SAVE')) return askEachNode(name, words, masters, 'For one file with all data: kv backup FILE')
  return name.startsWith('FLUSH') ? flush(name, words, masters) : gather(words, masters)
}

async function gather(words: readonly Argument[], {addresses, ask}: Masters): Promise<Reply> {
  const replies: Reply[] = []
  for (const address of addresses) {
    const reply = await ask(address, words)
    if (isError(reply)) return reply
    replies.push(reply)
  }
  if (replies.every(isList)) return replies.flat()
  return replies.reduce((sum: number, reply) => sum + Number(reply), 0)
}

async function flush(name: string, words: readonly Argument[], {addresses, ask}: Masters): Promise<Reply> {
  for (const [done, address] of addresses.entries()) {
    const reply = await ask(address, words).catch((error: unknown) => {
      if (done === 0 || !(error instanceof KvError)) throw error
      throw partial(name, done, addresses, error.message)
    })
    if (isError(reply) && done > 0) throw partial(name, done, addresses, reply.text)
    if (isError(reply)) return reply
  }
  return 'OK'
}

/** The first node's reply. A node that fails does not hold up the others. Errors: E_PARTIAL, E_REPLY if all fail. */
export async function askEachNode(
  name: string,
  words: readonly Argument[],
  {addresses, ask}: Masters,
  hint: string,
): Promise<Reply> {
  const results = await Promise.allSettled(addresses.map((address) => ask(address, words)))
  const failures = results.flatMap((result, i) => {
    const why =
      result.status === 'rejected' ? (result.reason as Error).message : isError(result.value) && result.value.text
    return why === false ? [] : [`${formatAddress(addresses[i]!)}: ${why}`]
  })
  const [first] = results
  if (failures.length === 0 && first?.status === 'fulfilled') return first.value
  const text = `${name} failed on ${failures.length} of ${addresses.length} nodes. ${failures.join('; ')}`
  throw new KvError(failures.length < addresses.length ? 'E_PARTIAL' : 'E_REPLY', text, hint)
}

function partial(name: string, done: number, addresses: readonly Address[], why: string): KvError {
  const text = `${name} emptied ${done} of ${addresses.length} nodes, then ${formatAddress(addresses[done]!)} failed: ${why}`
  return new KvError('E_PARTIAL', text, 'See `kv cluster check`, then type it again.')
}

async function scan(words: readonly Argument[], {addresses, ask}: Masters): Promise<Reply> {
  const [name, given, ...options] = words
  const nodes = addresses.toSorted((a, b) => (formatAddress(a) < formatAddress(b) ? -1 : 1))
  // Let a node produce the error for a missing or invalid cursor.
  if (given === undefined || !/^\d+$/.test(String(given))) return ask(nodes[0]!, words)
  const cursor = BigInt(String(given))
  const at = Number(cursor % SCAN_NODES_MAX)
  const node = nodes[at]
  if (!node) return {kind: 'error', text: 'ERR invalid cursor: its node is no master any more. Scan again from 0'}
  const reply = await ask(node, [name!, cursor / SCAN_NODES_MAX, ...options])
  if (isError(reply) || !isList(reply)) return reply
  const [next, keys = []] = reply
  const own = BigInt(replyText(next) ?? '0')
  const following = at + 1 < nodes.length ? BigInt(at + 1) : 0n
  return [Buffer.from(String(own === 0n ? following : own * SCAN_NODES_MAX + BigInt(at))), keys]
}

/** Picks a master with a probability proportional to its keys, so that all keys are equally likely. */
async function randomKey(words: readonly Argument[], {addresses, ask}: Masters): Promise<Reply> {
  const shares: {address: Address; weight: number}[] = []
  for (const address of addresses) {
    const size = Number(await ask(address, ['DBSIZE']))
    // With weights drawn like this, a node's chance to have the largest is proportional to its size.
    if (size > 0) shares.push({address, weight: Math.random() ** (1 / size)})
  }
  for (const {address} of shares.sort((a, b) => b.weight - a.weight)) {
    const reply = await ask(address, words)
    if (reply !== null) return reply
  }
  return null
}
