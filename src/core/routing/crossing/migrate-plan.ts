/** MIGRATE with keys of several buckets. The driver talks to the target, while the buckets stay held. */
import {Context} from '../../execution/context.ts'
import {
  ERR_BAD_PORT,
  ERR_MIGRATION_CUT,
  callOfTarget,
  outcomeOf,
  readMigration,
} from '../../execution/running/migration.ts'
import {AWAITS_COPIES} from '../branch-protocol.ts'
import {requireWritten} from './copies.ts'
import {OK_REPLY, bulkOf, errorReply, integerOf, keyPlacesOf, onKey, wordsOf, type Plan, type Planner} from './plan.ts'
import type {ServerReplies} from '../../execution/host.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

/** The requests that have reached their target, and so must not be tried again. */
const SENT = new WeakSet<QueuedCommand>()

export function* migrate({engine, context: {session}}: Planner, queued: QueuedCommand): Plan {
  const migration = readMigration(Object.assign(new Context(engine, engine.effects), {session, ...queued}))
  if (typeof migration === 'string') return errorReply(migration)
  if (SENT.has(queued)) return errorReply(ERR_MIGRATION_CUT)
  const words = wordsOf(queued.request)
  const keys = [...new Map(keyPlacesOf(queued).map((i) => [words[i]!.toString('latin1'), words[i]!])).values()]
  const calls = keys.flatMap((key) => [onKey('DUMP', key), {...onKey('PTTL', key), isQuiet: true}])
  const values = yield {calls, flags: AWAITS_COPIES}
  requireWritten(values)
  const found = keys.flatMap((key, i) => {
    const [payload, ttl] = [bulkOf(values[2 * i]!), integerOf(values[2 * i + 1]!)]
    return payload === null ? [] : {key, restore: migration.restore(key, ttl < 0 ? 0 : Math.max(1, ttl), [payload])}
  })
  if (found.length === 0) return Buffer.from('+NOKEY\r\n')
  if (migration.target === null) return errorReply(ERR_BAD_PORT)
  const call = callOfTarget(
    migration,
    found.map(({restore}) => restore),
  )
  let replies!: ServerReplies
  SENT.add(queued)
  yield {wait: (resume) => engine.host.callServer(call, (own) => ((replies = own), resume()))}
  const {moved, error} = outcomeOf(migration, replies, found)
  yield {calls: moved.map(({key}) => onKey('DEL', key)), isLast: true}
  return error === null ? OK_REPLY : errorReply(error)
}
