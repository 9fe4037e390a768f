/** Reports FLUSHDB and FLUSHALL. Each event leads `kv restore` to the flush's first record in each bucket. */
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {LEVEL_FLUSH_MARKS} from '../../../record/flush-mark.ts'
import {formatPosition} from '../../../record/log-position.ts'
import {LEVEL_RESTORE} from '../../../protocol/restore.ts'
import {servedKeys} from '../../execution/sizes/served-keys.ts'
import {clientText, countText} from '../../cluster/events/wording.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {Database} from '../../execution/database/databases.ts'

/** One FLUSHDB or FLUSHALL request. */
export interface Flush {
  readonly by: string
  /** Absent without a cluster, and below the feature level. */
  readonly flushId?: string
}

export function newFlush({engine, session}: Context): Flush {
  const by = clientText(session)
  if ((engine.cluster?.map.level ?? 0) < LEVEL_FLUSH_MARKS) return {by}
  const random = Math.floor(engine.chance() * 2 ** 32).toString(16)
  return {by, flushId: engine.nodeId.slice(0, 8) + random.padStart(8, '0')}
}

/** Call it before these ordinary databases are emptied. */
export function reportFlush({effects, keyspace, engine}: Context, flush: Flush, flushed: readonly Database[]): void {
  for (const {tag, bucket} of flushed) {
    const keys = keyspace.tags.keys[tag]!
    const position = formatPosition({bucket, epoch: effects.epoch[bucket]!, seq: effects.seq[bucket]! + 1})
    if (keys > 0) reportDatabase(engine, engine.databases.indexOf(tag), keys, {...flush, position})
  }
}

export function reportDatabase(engine: CommandPort, database: number, keys: number, facts: Partial<EventFacts>): void {
  report(engine, {text: `Database ${database} was flushed: ${countText(keys, 'key')}`, database, ...facts})
}

/** Call it before all buckets of this master are emptied. */
export function reportFlushOfNode(c: Context, flush: Flush): void {
  const {databases, roles, cluster} = c.engine
  const keys = servedKeys(c.engine)
  if (keys === 0) return
  const bucketCount = bucketsWhere((bucket) => roles.isServing(bucket) && c.keyspace.visibleCount(bucket) > 0).length
  report(c.engine, {text: `All buckets of a master were flushed: ${countText(keys, 'key')}`, bucketCount, ...flush})
  if (!cluster?.map.members.some((member) => member?.standalonePort)) return
  const served = databases.indexes.map((index) => databases.of(index)).filter(({bucket}) => roles.isServing(bucket))
  reportFlush(c, flush, served)
}

function report({events, cluster}: CommandPort, facts: Omit<EventFacts, 'kind'>): void {
  const isLogged = cluster?.map.members.some((member) => member?.log !== undefined && !member.isDown) ?? false
  events.report({kind: 'flush', ...facts, isLogged}, LEVEL_RESTORE)
}
