/**
 * Counts the keys that a target evicts while it is written to. Reading the keys back cannot tell, because the evicted
 * ones may be the target's own.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {replyText, type Reply} from '../../client/protocol/reply.ts'
import {pollUntil} from '../cluster/wait.ts'

/** A master that the last write has taken over its limit evicts in the background. */
const SETTLE_MS = 2_000

interface Evictions {
  readonly master: string
  readonly count: number
  readonly isEvicting: boolean
}

/** `info`: sends INFO to a master. Returns a function that gives the count since this call. */
export async function watchEvictions(
  masters: () => readonly Address[],
  info: (master: Address) => Promise<Reply>,
): Promise<() => Promise<number>> {
  const ask = (): Promise<Evictions[]> =>
    Promise.all(masters().map(async (master) => evictionsIn(master, await info(master).catch(() => null))))
  const before = new Map((await ask()).map(({master, count}) => [master, count]))
  return async () => {
    const now = await pollUntil(ask, (all) => !all.some(({isEvicting}) => isEvicting), {timeoutMs: SETTLE_MS})
    return now.reduce((sum, {master, count}) => sum + (Math.max(0, count - (before.get(master) ?? count)) || 0), 0)
  }
}

function evictionsIn(master: Address, info: Reply): Evictions {
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}:(\\S+)`, 'm').exec(replyText(info) ?? '')?.[1]
  const limit = Number(field('maxmemory'))
  const isEvicting = limit > 0 && Number(field('used_memory')) > limit && field('maxmemory_policy') !== 'noeviction'
  return {master: formatAddress(master), count: Number(field('evicted_keys')), isEvicting}
}
