/**
 * MIGRATE as a job that holds its keys, while other keys are served:
 *
 *   dump -> the replicas have those values -> RESTORE on the target -> delete each key that the target has taken
 *
 * So a crash may leave a key on both sides, never on neither.
 */
import {EVENT_GENERIC} from '../../../storage/changes/events.ts'
import {NO_EXPIRY, expireAt} from '../../../storage/keyspace/node.ts'
import {startSteps} from '../../../execution/running/generator-job.ts'
import {LockedKey} from '../../../execution/running/locked-key.ts'
import {isReplicated} from './replicated.ts'
import {dumpRdb} from './rdb-dump.ts'
import {
  ERR_BAD_PORT,
  ERR_MIGRATION_CUT,
  callOfTarget,
  outcomeOf,
  readMigration,
  type Migration,
} from '../../../execution/running/migration.ts'
import {okUnless} from '../../../execution/waiting/waits.ts'
import type {ServerCall, ServerReplies} from '../../../execution/host.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'
import type {JobContext, Steps} from '../../../execution/running/generator-job.ts'

export function migrate(c: Context): void {
  const migration = readMigration(c)
  if (typeof migration === 'string') return c.fail(migration)
  const keys = new Map<string, LockedKey>()
  for (let i = c.command.firstKeyOf(c.request), last = c.command.lastKeyOf(c.request); i <= last; i++)
    if (c.lookupRead(i) !== 0) keys.set(c.latin1(i), new LockedKey(c, i))
  if (keys.size === 0) return c.out.simple('NOKEY')
  if (migration.target === null) return c.fail(ERR_BAD_PORT)
  startMigration(c, migration, [...keys.values()])
}

function startMigration(c: Context, migration: Migration, keys: readonly LockedKey[]): void {
  const {engine, session, bucket, now, tagBytes} = c
  const ticket = c.effects.ticketOf[bucket]!
  let isSent = false
  const answersItself = (isDone: boolean): boolean => {
    if (isDone || !isSent) return false
    engine.host.complete(session, (out) => out.error(ERR_MIGRATION_CUT))
    return true
  }
  startSteps(c, {isReadOnly: false, answersItself}, function* (job) {
    const restores: Buffer[][] = []
    const sent: LockedKey[] = []
    for (const key of keys) {
      const payload = yield* dumpRdb(key, now)
      if (payload === null) continue
      const until = expireAt(engine.keyspace.memory, key.find())
      const ttl = until === NO_EXPIRY ? 0 : Math.max(1, until - engine.now)
      restores.push(migration.restore(key.change.key.subarray(tagBytes), ttl, payload))
      sent.push(key)
    }
    if (sent.length === 0) return (out) => out.simple('NOKEY')
    yield* job.waitWhile(() => !isReplicated(engine, bucket, ticket))
    isSent = true
    const replies = yield* callServer(job, engine, callOfTarget(migration, restores))
    const {moved, error} = outcomeOf(migration, replies, sent)
    deleteAll(engine, moved)
    return okUnless(error)
  })
}

function* callServer(job: JobContext, {host}: CommandPort, call: ServerCall): Steps<ServerReplies> {
  const answers: ServerReplies[] = []
  host.callServer(call, (replies) => {
    answers.push(replies)
    host.requestWork()
  })
  yield* job.waitWhile(() => answers.length === 0)
  return answers[0]!
}

function deleteAll({effects}: CommandPort, keys: readonly LockedKey[]): void {
  effects.beginGroup()
  for (const key of keys) {
    if (key.find() === 0) continue
    effects.delete(key.change.bucket, key.change.node)
    key.notify(EVENT_GENERIC, 'del')
  }
  effects.endGroup()
}
