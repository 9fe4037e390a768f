/** MULTI EXEC DISCARD WATCH UNWATCH: check-and-set. */
import {mayAddData, transactionProblem, transactionWaits} from '../../execution/admission/admission.ts'
import {isRefusal} from '../../execution/admission/redirects.ts'
import {executeQueue} from '../../execution/running/transaction.ts'
import {
  abortTransaction,
  endTransaction,
  endWatches,
  failsWithoutBucket,
} from '../../execution/admission/transaction-queue.ts'
import {denial, userOf} from '../../execution/admission/guard.ts'
import {eachQueued, enterTransaction} from '../../execution/admission/enter-database.ts'
import {MANY_BUCKETS} from '../../execution/session/session.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {IS_DENY_OOM} from '../../execution/command/command.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import {ERR_OUT_OF_MEMORY} from '../../execution/context.ts'
import {NO_DATABASE} from '../../execution/command/database-indexes.ts'
import {expireParts, expireWatched} from '../../execution/admission/watched-keys.ts'
import type {Context} from '../../execution/context.ts'

function multi(c: Context): void {
  if (c.session.inTransaction) return c.fail('ERR MULTI calls can not be nested')
  c.session.inTransaction = true
  c.out.ok()
}

function exec(c: Context): void {
  const {session, effects, out, engine} = c
  if (!session.inTransaction) return c.fail('ERR EXEC without MULTI')
  const denied = deniedNow(c)
  if (denied !== null) return abortTransaction(c, `NOPERM ${denied}`)
  if (session.database !== NO_DATABASE && !enterTransaction(c)) return
  if (transactionWaits(c)) return
  const problem = transactionProblem(c)
  if (problem !== null && isRefusal(problem)) return abortTransaction(c, problem)
  if (problem !== null) {
    endTransaction(c)
    return c.fail(problem)
  }
  if (session.isTransactionBad) {
    endTransaction(c)
    return c.fail('EXECABORT Transaction discarded because of previous errors.')
  }
  // Memory may have filled up since the commands were queued. Check now, before any of them is applied.
  const addsData = !failsWithoutBucket(session) && session.queue.some(({command}) => mayAddData(command))
  session.isOutOfMemory = addsData && !engine.eviction.makeRoom(c.tag)
  if (session.isOutOfMemory && session.queue.some(({command}) => (command.bits & IS_DENY_OOM) !== 0)) {
    return abortTransaction(c, ERR_OUT_OF_MEMORY)
  }
  if (session.transactionBucket === MANY_BUCKETS) {
    endTransaction(c)
    return c.fail("CROSSSLOT Keys in request don't hash to the same slot")
  }
  expireWatched(c)
  if (session.isDirty) {
    endTransaction(c)
    return out.nullArray()
  }
  effects.watches.unwatch(session)
  executeQueue(c)
}

/**
 * Returns why the user may no longer run a queued command, or null. ACL rules may have changed since the commands were
 * queued. Redis then runs those that are still allowed; kv runs all or none.
 */
function deniedNow(c: Context): string | null {
  const {session, engine} = c
  if (userOf(engine, session).mayDoAll) return null
  let why: string | null = null
  eachQueued(session, engine.databases.count, ({command, request}, selected) => {
    why ??= denial(c, command, request, 'multi', session.database === NO_DATABASE ? NO_DATABASE : selected)
  })
  return why
}

function discard(c: Context): void {
  if (!c.session.inTransaction) return c.fail('ERR DISCARD without MULTI')
  endTransaction(c)
  c.out.ok()
}

function watch(c: Context): void {
  if (c.session.inTransaction) return c.fail('ERR WATCH inside MULTI is not allowed')
  for (let i = 1; i < c.argc; i++) if (isKeyTooLong(c, i)) return
  for (let i = 1; i < c.argc; i++) {
    const node = c.peekKey(i)
    // Delete the parts that have already expired, so that they do not count as a change later.
    if (node !== 0) expireParts(c, c.bucket, node, c.engine.roles.mayChange(c.bucket, node))
    c.effects.watches.watch(c.session, c.latin1(i))
  }
  c.out.ok()
}

function unwatch(c: Context): void {
  endWatches(c)
  c.out.ok()
}

const FLAGS = ['noscript', 'loading', 'stale', 'fast', 'allow_busy'] as const

export const TRANSACTION_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'multi',
    arity: 1,
    flags: FLAGS,
    group: 'transactions',
    since: '1.2.0',
    complexity: 'O(1)',
    summary: 'Starts a transaction: commands are queued until EXEC.',
    run: multi,
  },
  {
    name: 'exec',
    arity: 1,
    flags: ['noscript', 'loading', 'stale', 'skip_slowlog'],
    group: 'transactions',
    since: '1.2.0',
    complexity: 'Depends on commands in the transaction',
    summary: 'Executes the queued commands, if no watched key has changed.',
    run: exec,
  },
  {
    name: 'discard',
    arity: 1,
    flags: FLAGS,
    group: 'transactions',
    since: '2.0.0',
    complexity: 'O(N), when N is the number of queued commands',
    summary: 'Forgets the queued commands.',
    run: discard,
  },
  {
    name: 'watch',
    arity: -2,
    flags: FLAGS,
    keys: {first: 1, last: -1, step: 1, flags: ['RO']},
    group: 'transactions',
    since: '2.2.0',
    complexity: 'O(1) for every key.',
    summary: 'Makes the next EXEC depend on these keys staying as they are.',
    args: [{name: 'key', type: 'key', multiple: true}],
    run: watch,
  },
  {
    name: 'unwatch',
    arity: 1,
    flags: FLAGS,
    group: 'transactions',
    since: '2.2.0',
    complexity: 'O(1)',
    summary: 'Forgets the watched keys.',
    run: unwatch,
  },
]
