/**
 * Asks a node whether the cluster has the memory for a move, or for the loss of a node. If the node refuses the
 * question, as for a user without the permission, the check passes.
 */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {ReplyError} from '../../client/errors.ts'
import {replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import type {LossForecast} from '../../base/monitoring/loss-forecast.ts'

/** A connection, or a link to a cluster. */
interface Caller {
  call(args: readonly string[]): Promise<Reply>
}

export interface Losses {
  readonly losses: readonly LossForecast[]
  /** The `--min-replicas` of the node that was asked. */
  readonly minReplicas: number
}

export const MORE_ROOM = 'Add a node, delete keys, or raise the limit with `kv config set maxmemory SIZE`.'

export async function askLosses(caller: Caller): Promise<Losses> {
  return (await ask<Losses>(caller, [])) ?? {losses: [], minReplicas: 0}
}

/** Errors: E_NO_MEMORY. */
export async function requireRoomForMove(caller: Caller, toId: string, buckets: readonly number[]): Promise<void> {
  if (buckets.length === 0) return
  const answer = await ask<{problem: string | null}>(caller, [toId, formatBuckets(buckets)])
  if (!answer?.problem) return
  const hint = 'Move fewer buckets, choose another node, or raise its limit with `kv config set maxmemory SIZE`.'
  throw new KvError('E_NO_MEMORY', `${answer.problem}. Nothing was moved.`, hint)
}

async function ask<T>(caller: Caller, args: readonly string[]): Promise<T | null> {
  try {
    return JSON.parse(replyText(await caller.call(['CLUSTER', 'STATE', 'ROOM', ...args])) ?? 'null') as T | null
  } catch (error) {
    if (error instanceof ReplyError) return null
    throw error
  }
}
