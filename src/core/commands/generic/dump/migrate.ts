/**
 * MIGRATE as a job that holds its keys, while other keys are served:
 *
 *   dump -> the replicas have those values -> RESTORE on the target -> delete each key that the target has taken
 *
 * So a crash may leave a key on both sides, never on neither.
 */
import {EVENT_GENERIC} from '../../../storage/changes/events.ts'
import {NO_EXPIRY, expireAt} from '../../../storage/keyspace/node.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../../execution/context.ts'
import {startSteps} from '../../../execution/running/generator-job.ts'
import {LockedKey} from '../../../execution/running/locked-key.ts'
import {isReplicated} from './replicated.ts'
import {bytesIn, dumpRdb} from './rdb-dump.ts'
import type {ServerCall, ServerReplies} from '../../../execution/host.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../../execution/running/generator-job.ts'

const ERR_KEY_AND_KEYS = 'ERR When using MIGRATE KEYS option, the key argument must be set to the empty string'
const ERR_LOST_BUCKET =
  'IOERR this node lost the bucket while MIGRATE ran: the keys are kept, and may be on the target too'
/** Redis uses this timeout if the given one is 0 or less. */
const TIMEOUT_MS_DEFAULT = 1000
const PORT_MAX = 65_535
const CRLF = Buffer.from('\r\n')

interface Migration extends Omit<ServerCall, 'bytes' | 'replies'> {
  readonly db: number
  readonly isCopy: boolean
  readonly isReplace: boolean
  /** AUTH's arguments, or none. */
  readonly login: readonly Buffer[]
  readonly keys: readonly LockedKey[]
}

export function migrate(c: Context): void {
  let [isCopy, isReplace, login] = [false, false, [] as Buffer[]]
  for (let i = 6; i < c.argc; i++) {
    const words = c.is(i, 'AUTH') ? 1 : c.is(i, 'AUTH2') ? 2 : 0
    if (c.is(i, 'KEYS') && c.request.len[3] !== 0) return c.fail(ERR_KEY_AND_KEYS)
    if (c.is(i, 'KEYS')) break
    if (c.is(i, 'COPY')) isCopy = true
    else if (c.is(i, 'REPLACE')) isReplace = true
    else if (words === 0 || i + words >= c.argc) return c.fail(ERR_SYNTAX)
    else login = Array.from({length: words}, () => c.copy(++i))
  }
  const [port, db, timeout] = [c.integer(2), c.index(4), c.index(5)]
  if (Number.isNaN(db + timeout)) return c.fail(ERR_NOT_INTEGER)
  const keys = new Map<string, LockedKey>()
  for (let i = c.command.firstKeyOf(c.request), last = c.command.lastKeyOf(c.request); i <= last; i++)
    if (c.lookupRead(i) !== 0) keys.set(c.latin1(i), new LockedKey(c, i))
  if (keys.size === 0) return c.out.simple('NOKEY')
  if (!(port > 0 && port <= PORT_MAX)) return c.fail('IOERR error or timeout connecting to the client')
  const target = {host: c.text(1), port, timeoutMs: timeout > 0 ? timeout : TIMEOUT_MS_DEFAULT}
  const identity = login.map((word) => word.toString('hex')).join()
  startMigration(c, {...target, identity, db, isCopy, isReplace, login, keys: [...keys.values()]})
}

/** Encodes a request. Each argument is a string or a list of buffers. */
function encode(...args: (string | readonly Buffer[])[]): Buffer[] {
  const encoded = args.flatMap((arg) => {
    const pieces = typeof arg === 'string' ? [Buffer.from(arg)] : arg
    return [Buffer.from(`$${bytesIn(pieces)}\r\n`), ...pieces, CRLF]
  })
  return [Buffer.from(`*${args.length}\r\n`), ...encoded]
}

function startMigration(c: Context, migration: Migration): void {
  const {engine, session, bucket, now, tagBytes} = c
  const restore = c.database === null ? 'RESTORE-ASKING' : 'RESTORE'
  const ticket = c.effects.ticketOf[bucket]!
  let isSent = false
  const answersItself = (isDone: boolean): boolean => {
    if (isDone || !isSent) return false
    engine.host.complete(session, (out) => out.error(ERR_LOST_BUCKET))
    return true
  }
  startSteps(c, {isReadOnly: false, answersItself}, function* (job) {
    const {login, db, keys, isReplace} = migration
    const requests = login.length > 0 ? [encode('AUTH', ...login.map((word) => [word]))] : []
    requests.push(encode('SELECT', `${db}`))
    const sent: LockedKey[] = []
    for (const key of keys) {
      const payload = yield* dumpRdb(key, now)
      if (payload === null) continue
      const until = expireAt(engine.keyspace.memory, key.find())
      const ttl = until === NO_EXPIRY ? 0 : Math.max(1, until - engine.now)
      const name = [key.change.key.subarray(tagBytes)]
      requests.push(encode(restore, name, `${ttl}`, payload, ...(isReplace ? ['REPLACE'] : [])))
      sent.push(key)
    }
    if (sent.length === 0) return (out) => out.simple('NOKEY')
    yield* job.waitWhile(() => !isReplicated(engine, bucket, ticket))
    isSent = true
    const replies = yield* callServer(job, engine, {...migration, bytes: requests.flat(), replies: requests.length})
    return finish(replies, requests.length - sent.length, migration.isCopy ? [] : sent)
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

/**
 * Deletes the keys that the target has accepted. `skipped` is the number of replies before that of the first RESTORE.
 */
function finish({lines, failure}: ServerReplies, skipped: number, moved: readonly LockedKey[]): ReplyHead {
  const refused = lines.findIndex((line) => !line.startsWith('+'))
  if (moved.length > 0 && (refused < 0 || refused >= skipped)) {
    const {effects} = moved[0]!
    effects.beginGroup()
    for (const [i, key] of moved.entries()) {
      if (!lines[skipped + i]?.startsWith('+') || key.find() === 0) continue
      effects.delete(key.change.bucket, key.change.node)
      key.notify(EVENT_GENERIC, 'del')
    }
    effects.endGroup()
  }
  if (refused >= 0) return (out) => out.error(`ERR Target instance replied with error: ${lines[refused]!.slice(1)}`)
  return (out) => (failure === null ? out.ok() : out.error(`IOERR error or timeout ${failure}`))
}
