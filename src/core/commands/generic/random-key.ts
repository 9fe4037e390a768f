/**
 * RANDOMKEY. It samples keys and deletes the expired ones that it meets, as Redis does, so each of them costs one call
 * only. If the first samples have no live key, the search goes on as a job, because a million keys may have expired at
 * once.
 */
import {keyLength, keyOffset, pageBytes} from '../../storage/keyspace/node.ts'
import {randomServedKey} from '../../execution/sizes/served-keys.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Database} from '../../execution/database/databases.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {Steps} from '../../execution/running/generator-job.ts'

/**
 * Samples before the search becomes a job; also the samples in a row that may delete nothing before the job stops
 * sampling.
 */
const SAMPLES_MAX = 100
const SAMPLE_COST = 4

/** The results of a sample that found no live key. */
const NO_KEYS = 0
const DELETED = -1
/** A key that is not the client's, or an expired one that this node may not delete now. */
const SKIPPED = -2

export function randomkey(c: Context): void {
  const {engine, database} = c
  for (let i = 0; i < SAMPLES_MAX; i++) {
    const node = sample(engine, database, c.now)
    if (node >= NO_KEYS) return reply(c.out, engine, database, node)
  }
  startSteps(c, {isReadOnly: true}, function* ({out}) {
    reply(out, engine, database, yield* search(engine, database))
  })
}

function reply(out: ReplyWriter, {keyspace: {memory}}: CommandPort, database: Database | null, node: number): void {
  if (node === NO_KEYS) return out.null()
  const tagBytes = database?.prefix.length ?? 0
  out.bulk(pageBytes(memory, node), keyOffset(memory, node) + tagBytes, keyLength(memory, node) - tagBytes)
}

function sample(engine: CommandPort, database: Database | null, now: number): number {
  const {keyspace, roles, effects} = engine
  if (database !== null && keyspace.tags.keys[database.tag] === 0) return NO_KEYS
  const node =
    database === null
      ? randomServedKey(engine)
      : keyspace.fairNode(keyspace.table(database.bucket), () => engine.chance())
  if (node === 0) return NO_KEYS
  if (database !== null && keyspace.tags.of(node) !== database.tag) return SKIPPED
  if (!keyspace.isExpired(node, now)) return node
  const bucket = keyspace.bucketOf(node)
  if (!roles.mayChange(bucket, node) || !effects.mayExpire(bucket, node)) return SKIPPED
  effects.expire(bucket, node)
  return DELETED
}

function* search(engine: CommandPort, database: Database | null): Steps<number> {
  for (let skipped = 0; skipped < SAMPLES_MAX;) {
    const node = sample(engine, database, engine.now)
    if (node >= NO_KEYS) return node
    skipped = node === SKIPPED ? skipped + 1 : 0
    yield SAMPLE_COST
  }
  return database === null ? NO_KEYS : yield* scanBucket(engine, database)
}

/** Looks at every key of the database's bucket: from a random slot to the end, then from the start. */
function* scanBucket(engine: CommandPort, {bucket, tag}: Database): Steps<number> {
  const {keyspace} = engine
  let found = NO_KEYS
  const look = (node: number): void => {
    if (keyspace.tags.of(node) === tag && !keyspace.isExpired(node, engine.now)) found = node
  }
  for (let cursor of [Math.floor(engine.chance() * keyspace.dict.slots(keyspace.table(bucket))), 0]) {
    do {
      yield SAMPLE_COST
      cursor = keyspace.dict.scan(keyspace.table(bucket), cursor, look)
      if (found !== NO_KEYS) return found
    } while (cursor !== 0)
  }
  return NO_KEYS
}
