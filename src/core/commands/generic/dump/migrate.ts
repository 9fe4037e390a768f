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
import {HeldKey} from '../../../execution/waiting/held-key.ts'
import {isReplicated} from './replicated.ts'
import {bytesIn, dumpRdb} from './rdb-dump.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {ServerCall, ServerReplies} from '../../../execution/host.ts'
import type {Session} from '../../../execution/session.ts'
import type {Job} from '../../../execution/waiting/parking.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'
import type {Steps} from '../../../execution/waiting/generator-job.ts'

const ERR_KEY_AND_KEYS = 'ERR When using MIGRATE KEYS option, the key argument must be set to the empty string'
const ERR_LOST_BUCKET =
  'IOERR this node lost the bucket while MIGRATE ran: the keys are kept, and may be on the target too'
/** What Redis takes a timeout of 0 or less for. */
const TIMEOUT_MS_DEFAULT = 1000
const PORT_MAX = 65_535
const CRLF = Buffer.from('\r\n')

interface Migration extends Omit<ServerCall, 'bytes' | 'replies'> {
  readonly db: number
  readonly isCopy: boolean
  readonly isReplace: boolean
  /** AUTH's arguments, or none. */
  readonly login: readonly Buffer[]
  readonly keys: readonly HeldKey[]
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
  const keys = new Map<string, HeldKey>()
  for (let i = c.command.firstKeyOf(c.request), last = c.command.lastKeyOf(c.request); i <= last; i++)
    if (c.lookupRead(i) !== 0) keys.set(c.latin1(i), new HeldKey(c, i))
  if (keys.size === 0) return c.out.simple('NOKEY')
  if (!(port > 0 && port <= PORT_MAX)) return c.fail('IOERR error or timeout connecting to the client')
  const target = {host: c.text(1), port, timeoutMs: timeout > 0 ? timeout : TIMEOUT_MS_DEFAULT}
  const identity = login.map((word) => word.toString('hex')).join()
  c.engine.startJob(c, new MigrateJob(c, {...target, identity, db, isCopy, isReplace, login, keys: [...keys.values()]}))
}

/** An argument is its pieces. */
function encode(...args: (string | readonly Buffer[])[]): Buffer[] {
  const encoded = args.flatMap((arg) => {
    const pieces = typeof arg === 'string' ? [Buffer.from(arg)] : arg
    return [Buffer.from(`$${bytesIn(pieces)}\r\n`), ...pieces, CRLF]
  })
  return [Buffer.from(`*${args.length}\r\n`), ...encoded]
}

class MigrateJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #engine: CommandPort
  readonly #session: Session
  readonly #migration: Migration
  readonly #steps: Steps
  /** Of the bucket's last change. */
  readonly #ticket: number
  #phase: 'dumping' | 'dumped' | 'sent' = 'dumping'
  #replies: ServerReplies | null = null
  /** With its sign. */
  #result = '+OK'

  constructor(c: Context, migration: Migration) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#session = c.session
    this.#migration = migration
    this.#ticket = c.effects.ticketOf[c.bucket]!
    this.#steps = this.#run(c.now, c.tagBytes, c.database === null ? 'RESTORE-ASKING' : 'RESTORE')
  }

  get isIdle(): boolean {
    if (this.#phase === 'sent') return this.#replies === null
    return this.#phase === 'dumped' && !isReplicated(this.#engine, this.bucket, this.#ticket)
  }

  step(budget: number): number {
    let left = budget
    while (left > 0 && !this.isDone) {
      if (this.isIdle) return 0
      const step = this.#steps.next()
      if (step.done === true) this.isDone = true
      else left -= step.value
    }
    return left
  }

  *#run(now: number, tagBytes: number, restore: string): Steps {
    const {login, db, keys, isReplace} = this.#migration
    const first = [
      ...(login.length > 0 ? [encode('AUTH', ...login.map((word) => [word]))] : []),
      encode('SELECT', `${db}`),
    ]
    const sent: HeldKey[] = []
    const requests = [...first]
    for (const key of keys) {
      const payload = yield* dumpRdb(key, now)
      if (payload === null) continue
      const until = expireAt(this.#engine.keyspace.memory, key.find())
      const ttl = until === NO_EXPIRY ? 0 : Math.max(1, until - this.#engine.now)
      const name = [key.change.key.subarray(tagBytes)]
      requests.push(encode(restore, name, `${ttl}`, payload, ...(isReplace ? ['REPLACE'] : [])))
      sent.push(key)
    }
    if (sent.length === 0) return void (this.#result = '+NOKEY')
    this.#phase = 'dumped'
    yield 1
    this.#phase = 'sent'
    this.#engine.host.callServer({...this.#migration, bytes: requests.flat(), replies: requests.length}, (replies) => {
      this.#replies = replies
      this.#engine.host.requestWork()
    })
    yield 1
    this.#finish(sent, first.length)
  }

  /** `skipped`: replies before that to the first RESTORE. */
  #finish(sent: readonly HeldKey[], skipped: number): void {
    const {effects} = this.#engine
    const {lines, failure} = this.#replies!
    const refused = lines.findIndex((line) => !line.startsWith('+'))
    if (refused >= 0) this.#result = `-ERR Target instance replied with error: ${lines[refused]!.slice(1)}`
    else if (failure !== null) this.#result = `-IOERR error or timeout ${failure}`
    if (this.#migration.isCopy || (refused >= 0 && refused < skipped)) return
    effects.beginGroup()
    for (const [i, key] of sent.entries()) {
      if (!lines[skipped + i]?.startsWith('+') || key.find() === 0) continue
      effects.delete(this.bucket, key.change.node)
      key.notify(EVENT_GENERIC, 'del')
    }
    effects.endGroup()
  }

  answersItself(): boolean {
    if (this.isDone || this.#phase !== 'sent') return false
    this.#engine.host.complete(this.#session, (out) => out.error(ERR_LOST_BUCKET))
    return true
  }

  reply(out: ReplyWriter): void {
    if (this.#result.startsWith('+')) out.simple(this.#result.slice(1))
    else out.error(this.#result.slice(1))
  }

  pieces(): readonly Buffer[] {
    return []
  }
}
