/**
 * The requests with which `kv restore`, `kv database spread` and `kv migrate` raise a fence, work behind it and lift
 * it. The tools themselves await real sockets, so they cannot run on virtual time.
 */
import {tagPrefix} from '../../../base/database-tag.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {MARK_ANY, keyOfBucket, type Migration} from '../../../protocol/migration.ts'
import {Change, RecordWriter} from '../../../record/codec.ts'
import {OP_SET} from '../../../record/op.ts'
import {bucketOf} from '../../workload/databases.ts'
import {encode} from '../sim-client.ts'
import type {Restore} from '../../../protocol/restore.ts'
import type {Request} from '../../workload/types.ts'
import type {SimCluster} from '../sim-cluster.ts'

/**
 * A procedure yields a pause in ms, or a request. The request is repeated until it succeeds, and the procedure gets the
 * reply in RESP. `key` chooses the node; without it any node will do.
 */
export type Procedure = Generator<number | {readonly key?: string; readonly request: Request}, void, string>

/** Long enough for every writer to meet the fence, and for keys to expire behind it. */
const FENCED_MS = 600
const LIFE_MS = 50

/** The token for one step of the procedure numbered `run`. */
function tokenOf(run: number, step: number): string {
  return `${run}${step}`.padStart(16, '0')
}

function ofKey(command: string, key: string, ...args: string[]): {key: string; request: Request} {
  return {key, request: [command, key, ...args]}
}

/** Loads one expiring key. Its bucket's checksum must not change: no client writes there, and nothing expires. */
export function* restore(sim: SimCluster, run: number, into: Restore['into'], name: string): Procedure {
  const key = into === null || into.tag === SPREAD_TAG ? name : tagPrefix(into.tag) + name
  const wanted: Restore = {token: tokenOf(run, 0), revision: 0, source: '', name, into, startedAt: 0, isWriting: true}
  const revision = (yield {request: ['KVRESTORE', 'SET', '0', JSON.stringify(wanted)]}).slice(1, -2)
  yield ofKey('KVFILL', key, revision, 'LOAD', recordOf(key, sim.wallClocks.now() + LIFE_MS))
  const loaded = yield ofKey('KVFILL', key, revision, 'DIGEST')
  yield FENCED_MS
  const later = yield ofKey('KVFILL', key, revision, 'DIGEST')
  if (later !== loaded) sim.violated(`the bucket of ${key} has changed behind the fence of a restore`)
  yield {request: ['KVRESTORE', 'FINISH', revision, tokenOf(run, 1)]}
}

function recordOf(key: string, at: number): string {
  const [writer, bytes] = [new RecordWriter(), Buffer.from(key)]
  const change = Object.assign(new Change(), {op: OP_SET, bucket: bucketOf(key), epoch: 1, seq: 1, time: at, at})
  change.setKey(bytes, 0, bytes.length)
  change.setValue(bytes, 0, bytes.length)
  writer.write(change)
  return writer.frame().toString('latin1')
}

/** Spreads the database, which has keys with these names. Its writer notices if a write is lost. */
export function* conversion(database: number, names: readonly string[]): Procedure {
  const prefix = tagPrefix(database)
  const enter = (phase: string): {request: Request} => ({request: ['KVSPREAD', String(database), phase]})
  yield enter('checking')
  yield ofKey('KVSPREADKEYS', prefix, 'COUNT')
  yield enter('copying')
  yield FENCED_MS / 2
  for (const name of names) {
    const dump = yield ofKey('DUMP', prefix + name)
    const at = Number((yield ofKey('PEXPIRETIME', prefix + name)).slice(1))
    if (dump === '$-1\r\n' || at === -2) continue
    yield ofKey('KVSPREADPUT', name, String(Math.max(0, at)), dump.slice(dump.indexOf('\n') + 1, -2))
  }
  for (const phase of ['moving', 'cleaning']) {
    yield FENCED_MS / 2
    yield enter(phase)
  }
  yield FENCED_MS / 2
  yield ofKey('KVSPREADKEYS', prefix, 'CLEAR')
  yield enter('done')
}

/** Follows one bucket of another cluster. Only the old server may expire a key there. */
export function* migration(sim: SimCluster, run: number, lastRun: number | null, bucket: number): Procedure {
  const [tag, follower] = [keyOfBucket(bucket), tokenOf(run, 0)]
  const enter = (follows: string, step: number, phase: Migration['phase']): {request: Request} => {
    const source = {source: 'redis://old', databases: 0, buckets: String(bucket), master: null, needsLogin: false}
    const next: Migration = {...source, token: tokenOf(run, step), revision: step, phase, follower, dir: '', fenced: []}
    return {request: ['KVFOLLOW', 'SET', follows, JSON.stringify(next)]}
  }
  const key = `followed${tag}`
  yield enter(lastRun === null ? '' : tokenOf(lastRun, 1), 0, 'following')
  yield ofKey('KVAPPLY', tag, follower, MARK_ANY, 'set', String(encode(['SET', key, 'kept', 'PX', `${LIFE_MS}`])))
  yield FENCED_MS
  const read = yield ofKey('KVAPPLY', tag, follower, 'set', 'set', String(encode(['GET', key])))
  if (!read.includes('kept')) sim.violated(`${key} has expired behind the fence of a migration`)
  yield enter(tokenOf(run, 0), 1, 'done')
}
