/**
 * Sends MGET, MSET, DEL and related commands in parts, if no single node can take all their keys. The spread database
 * splits the same commands, and as there the whole is not atomic.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {keyPlaces} from '../../../client/commands/key-positions.ts'
import {ReplyError} from '../../../client/errors.ts'
import {isError, isList, type Reply} from '../../../client/protocol/reply.ts'
import {KvError} from '../../../errors.ts'
import {requestOf, type Request} from './request.ts'
import type {RoutedReply} from '../../../client/routing/router.ts'
import type {PortSession} from './port-session.ts'

const SPLIT: ReadonlySet<string> = new Set('DEL EXISTS JSON.MGET JSON.MSET MGET MSET TOUCH UNLINK'.split(' '))

/** `portOfKey` has the port for each key. Undefined if the request can be sent whole, or must be. */
export function sendSplit(request: Request, portOfKey: readonly PortSession[]): Promise<RoutedReply> | undefined {
  const {words, keys, name} = request
  const {step, last} = keyPlaces(name.toLowerCase())
  // JSON.MGET ends with a path, which every part needs.
  const tail = last === -2 ? words.slice(-1) : []
  // The node rejects a request with a wrong number of arguments, so no part of it may run.
  if (!SPLIT.has(name) || 1 + keys.length * step + tail.length !== words.length) return undefined
  const groupOf = (i: number): number => (portOfKey[i]!.isStandalone ? -1 : keyBucket(keys[i]!, 0, keys[i]!.length))
  const groups = [...Map.groupBy(keys.keys(), groupOf).values()]
  if (groups.length < 2) return undefined
  const parts = groups.map(async (indexes) => {
    const own = indexes.flatMap((i) => words.slice(1 + i * step, 1 + (i + 1) * step))
    const answer = await portOfKey[indexes[0]!]!.send(requestOf([words[0]!, ...own, ...tail]))
    if (isError(answer.reply)) throw new ReplyError(answer.reply.text)
    return answer
  })
  return merge(request, groups, parts)
}

/** Errors: that of the first part that failed; E_PARTIAL if other parts of a write succeeded. */
async function merge(
  {name, isRead, keys}: Request,
  groups: readonly (readonly number[])[],
  parts: readonly Promise<RoutedReply>[],
): Promise<RoutedReply> {
  const results = await Promise.allSettled(parts)
  const answers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
  const failure = results.find((result) => result.status === 'rejected')?.reason as Error | undefined
  if (failure && (isRead || answers.length === 0)) throw failure
  if (failure) {
    const done = groups.filter((_, i) => results[i]!.status === 'fulfilled').flat().length
    const text = `${name} succeeded for only ${done} of its ${keys.length} keys: ${failure.message}`
    throw new KvError('E_PARTIAL', text, 'Remove the cause, then send it again.')
  }
  const [{reply: first, from}] = answers as [RoutedReply]
  if (typeof first === 'number') return {reply: answers.reduce((sum, {reply}) => sum + Number(reply), 0), from}
  if (!isList(first)) return {reply: first, from}
  const values = new Array<Reply>(keys.length)
  for (const [part, indexes] of groups.entries())
    for (const [at, index] of indexes.entries()) values[index] = (answers[part]!.reply as readonly Reply[])[at]!
  return {reply: values, from}
}
