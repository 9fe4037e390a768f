/** DUMP and RESTORE. DUMP gives Redis' form of a value. RESTORE also takes the form that kv 0.6 gave. */
import {NO_EXPIRY} from '../../../storage/keyspace/node.ts'
import {FREQUENCY_MAX} from '../../../storage/keyspace/usage.ts'
import {isKeyTooLong} from '../../shared/arguments.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../../execution/context.ts'
import {startSteps, type Steps} from '../../../execution/running/generator-job.ts'
import {LockedKey} from '../../../execution/running/locked-key.ts'
import {EXPIRE_AT_MAX_MS} from '../expire-time.ts'
import {bytesIn, dumpRdb} from './rdb-dump.ts'
import {startRestore} from './restore-job.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {Context} from '../../../execution/context.ts'

const CRLF = Buffer.from('\r\n')
const BYTES_PER_COST = 4096

export function dump(c: Context): void {
  if (c.lookupRead(1) === 0) return c.out.null()
  const dumping = dumpRdb(new LockedKey(c, 1), c.expiredAt)
  startSteps(c, {isReadOnly: true}, ({out}) => writePayload(dumping, out))
}

function* writePayload(dumping: Steps<Buffer[] | null>, out: ReplyWriter): Steps {
  const pieces = yield* dumping
  if (pieces === null) return out.null()
  out.raw(Buffer.from(`$${bytesIn(pieces)}\r\n`))
  // Each piece is freed when it is copied.
  for (let piece = pieces.shift(); piece !== undefined; piece = pieces.shift()) {
    out.raw(piece)
    yield piece.length / BYTES_PER_COST
  }
  out.raw(CRLF)
}

interface RestoreArguments {
  isReplace: boolean
  isAbsolute: boolean
  /** Seconds; -1 = not given. */
  idle: number
  /** The LFU counter; -1 = not given. */
  frequency: number
}

export function restore(c: Context): void {
  const options = restoreOptions(c)
  if (options === null || isKeyTooLong(c, 1)) return
  if (!options.isReplace && c.lookup(1) !== 0) return c.fail('BUSYKEY Target key name already exists.')
  const ttl = c.int64(2)
  if (ttl === null) return c.fail(ERR_NOT_INTEGER)
  if (ttl < 0n) return c.fail('ERR Invalid TTL value, must be >= 0')
  let until = NO_EXPIRY
  if (ttl > 0n) until = Math.min(Number(ttl) + (options.isAbsolute ? 0 : c.now), EXPIRE_AT_MAX_MS)
  c.lookup(1)
  startRestore(c, {until, idle: options.idle, frequency: options.frequency})
}

function restoreOptions(c: Context): RestoreArguments | null {
  const options: RestoreArguments = {isReplace: false, isAbsolute: false, idle: -1, frequency: -1}
  for (let i = 4; i < c.argc; i++) {
    const hasNext = i + 1 < c.argc
    if (c.is(i, 'REPLACE')) options.isReplace = true
    else if (c.is(i, 'ABSTTL')) options.isAbsolute = true
    else if (c.is(i, 'IDLETIME') && hasNext && options.frequency < 0) {
      const idle = c.int64(++i)
      if (idle === null) return refuse(c, ERR_NOT_INTEGER)
      if (idle < 0n) return refuse(c, 'ERR Invalid IDLETIME value, must be >= 0')
      options.idle = Number(idle)
    } else if (c.is(i, 'FREQ') && hasNext && options.idle < 0) {
      const frequency = c.int64(++i)
      if (frequency === null) return refuse(c, ERR_NOT_INTEGER)
      if (frequency < 0n || frequency > FREQUENCY_MAX)
        return refuse(c, 'ERR Invalid FREQ value, must be >= 0 and <= 255')
      options.frequency = Number(frequency)
    } else return refuse(c, ERR_SYNTAX)
  }
  return options
}

function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}
