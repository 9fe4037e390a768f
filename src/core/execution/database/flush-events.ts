/** Reports FLUSHDB and FLUSHALL. The event of a database names the flush's first record, so that `kv restore --before-event` can stop exactly before it. */
import {formatPosition} from '../../../record/log-position.ts'
import {LEVEL_RESTORE} from '../../../protocol/restore.ts'
import {servedKeys} from '../stats/served-keys.ts'
import {clientText, countText} from '../../cluster/events/wording.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {Context} from '../context.ts'
import type {Database} from './databases.ts'

/** Before these databases are emptied. */
export function reportFlush(c: Context, flushed: readonly Database[]): void {
  const {effects, keyspace, engine} = c
  for (const {tag, bucket} of flushed) {
    const keys = keyspace.tags.keys[tag]!
    if (keys === 0) continue
    const database = engine.databases.indexOf(tag)
    const position = formatPosition({bucket, epoch: effects.epoch[bucket]!, seq: effects.seq[bucket]! + 1})
    report(c, {text: `Database ${database} was flushed: ${countText(keys, 'key')}`, database, position})
  }
}

/** Before all buckets of this master are emptied. */
export function reportFlushOfNode(c: Context): void {
  const {databases, roles, cluster} = c.engine
  const keys = servedKeys(c.engine)
  if (keys === 0) return
  report(c, {text: `All buckets of a master were flushed: ${countText(keys, 'key')}`})
  if (!cluster?.map.members.some((member) => member?.standalonePort)) return
  const served = databases.indexes.map((index) => databases.of(index)).filter(({bucket}) => roles.isServing(bucket))
  reportFlush(c, served)
}

function report({engine, session}: Context, facts: Omit<EventFacts, 'kind'>): void {
  engine.events.report({kind: 'flush', ...facts, by: clientText(session)}, LEVEL_RESTORE)
}
