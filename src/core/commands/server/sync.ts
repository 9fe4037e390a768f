/**
 * SYNC, PSYNC and REPLCONF. `redis-cli --rdb` and similar backup jobs get an RDB. A Redis server that connects as a
 * replica gets an error instead: it would replace its own data with the RDB, and then receive no further write.
 *
 * Another process makes the RDB from a backup (tools/transfer/rdb-main.ts). It logs in at every node with a password of
 * its own, so the client needs no more than in Redis.
 */
import {bucketsWhere, formatBuckets} from '../../../base/bucket-ranges.ts'
import {passwordHash} from '../../../base/native/password-hash.ts'
import {ERR_SYNTAX, WAITING, type Context} from '../../execution/context.ts'
import {procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const ERR_NO_REPLICAS =
  'ERR kv cannot be the master of a Redis or Valkey server. To copy its data, use kv export FILE or redis-cli --rdb FILE'
const PASSWORD_BYTES = 32

export const SET_EXPORT_PASSWORD = procedure(
  'export-password',
  ({engine, now}: Context, {hash, isValid}: {hash: string; isValid: boolean}) => {
    engine.users.exportPasswords.set(hash, isValid, now)
    return true
  },
)

function replconf(c: Context): void {
  if (c.argc % 2 === 0) return c.fail(ERR_SYNTAX)
  for (let i = 1; i < c.argc; i += 2) {
    if (c.is(i, 'LISTENING-PORT')) return psync(c)
    if (c.is(i, 'ACK')) return
    if (c.is(i, 'RDB-FILTER-ONLY')) {
      if (!c.is(i + 1, 'FUNCTIONS')) return c.fail('ERR Unsupported rdb-filter-only option')
      if (c.session.syncWish === 'all') c.session.syncWish = 'functions'
    } else if (!['CAPA', 'RDB-ONLY', 'IP-ADDRESS', 'VERSION'].some((option) => c.is(i, option)))
      return c.fail('ERR Unrecognized REPLCONF option')
  }
  c.out.ok()
}

function psync(c: Context): void {
  c.session.syncWish = 'replication'
  c.fail(ERR_NO_REPLICAS)
}

function sync(c: Context): void {
  const {engine, session} = c
  const {host, calls, roles, users, scripting} = engine
  if (session.syncWish === 'replication') return c.fail(ERR_NO_REPLICAS)
  const password = host.secretBytes(PASSWORD_BYTES).toString('hex')
  const hash = passwordHash(password)
  const tell = (isValid: boolean, then?: () => void): void => {
    users.exportPasswords.set(hash, isValid, engine.now)
    // A node that does not answer gets no password, and the backup's error then names that node.
    calls.call(calls.peers, SET_EXPORT_PASSWORD, {hash, isValid}, then)
  }
  const wish = {
    password,
    ...(session.syncWish === 'functions' && {libraries: scripting.catalog.libraries.map(({source}) => source)}),
    ...(c.database === null && {buckets: formatBuckets(bucketsWhere((bucket) => roles.isServing(bucket)))}),
  }
  c.verdict = WAITING
  tell(true, () => host.sendRdb(session, wish, () => tell(false)))
}

const COMMON = {flags: ['admin', 'noscript', 'no_multi'], group: 'server'} as const

export const SYNC_COMMANDS: readonly CommandSpec[] = [
  {
    ...{...COMMON, name: 'sync', arity: 1, since: '1.0.0', run: sync},
    complexity: 'O(N), where N is the size of all data.',
    summary: 'Sends an RDB and closes the connection, for redis-cli --rdb.',
  },
  {
    ...{...COMMON, name: 'psync', arity: -3, since: '2.8.0', run: psync},
    complexity: 'O(1)',
    summary: 'Is refused: kv has no Redis replicas.',
    args: [
      {name: 'replicationid', type: 'string'},
      {name: 'offset', type: 'integer'},
    ],
  },
  {
    ...{...COMMON, name: 'replconf', arity: -1, since: '3.0.0', run: replconf},
    complexity: 'O(1)',
    summary: 'Says what the next SYNC shall send.',
  },
]
