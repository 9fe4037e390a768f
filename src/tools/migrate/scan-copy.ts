/**
 * Copies a source that forbids PSYNC, once, by SCAN and DUMP. It cannot see writes that happen meanwhile, so kv takes
 * over only if the source has counted none. Until then the buckets are followed like any others, and serve no client.
 */
import {formatAddress} from '../../base/address.ts'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {keyBucket} from '../../base/crc16.ts'
import {tagOfDatabase} from '../../base/spread.ts'
import {databaseBucket} from '../../client/routing/standalone-ports.ts'
import {isError, replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {removeMarks} from './cutover.ts'
import {slotHasMoved} from './follower/snapshot-load.ts'
import {NO_TAG, impatientSender, type BucketSender} from './bucket-sender.ts'
import {newId} from './target.ts'
import type {Connection} from '../../client/connection/connection.ts'
import type {Migration, ShardReport} from '../../protocol/migration.ts'
import type {FollowerOptions} from './follower/follower.ts'
import type {MasterFacts} from './survey.ts'

const PAGE_KEYS = 200
const REPORT_MS = 500

/** Errors: E_MIGRATION, those of the connections and of `BucketSender`. */
export async function copyByScan(options: FollowerOptions, masters: readonly MasterFacts[]): Promise<Migration> {
  const {target, source, migration, signal} = options
  const {follower} = migration
  const sender = impatientSender({target, follower, signal})
  const total = masters.flatMap(({keys}) => keys).reduce((sum, count) => sum + count, 0)
  const position = {slots: '', replicationId: '', received: 0, applied: 0, checked: '', problem: ''}
  const shard = {...position, step: 'scanning', done: 0, total} satisfies ShardReport
  const timer = setInterval(() => {
    options.onReport({follower, shards: [shard]}, migration)
    void target.askAll('REPORT', JSON.stringify({follower, shards: [shard]}), 'null')
  }, REPORT_MS)
  try {
    const before = await writesOf(options)
    await sender.clear(parseBuckets(migration.buckets)!, newId())
    for (const {
      shard: {master},
      keys,
    } of masters) {
      const connection = await source.open(master)
      try {
        for (const [db, count] of keys.entries())
          if (count > 0) await copyDatabase(options, {connection, db, sender}, (copied) => (shard.done += copied))
        const functions = await connection.send(['FUNCTION', 'DUMP'])
        if (Buffer.isBuffer(functions)) await target.link.call(['FUNCTION', 'RESTORE', functions, 'REPLACE'])
      } finally {
        connection.close()
      }
    }
    await sender.drain()
    for (const [bucket, mark] of await sender.readMarks([...sender.marks.keys()]))
      if (sender.marks.get(bucket) !== mark) throw new KvError('E_MIGRATION', 'kv has lost keys.', 'Run it again.')
    refuseWrites(before, await writesOf(options))
  } finally {
    clearInterval(timer)
  }
  const ended = await target.change((now) => (now?.follower === follower ? {phase: 'done', isTidy: true} : null))
  if (ended.phase === 'done') await removeMarks(target, ended)
  return ended
}

async function copyDatabase(
  {target, migration}: FollowerOptions,
  {connection, db, sender}: {connection: Connection; db: number; sender: BucketSender},
  onCopied: (keys: number) => void,
): Promise<void> {
  const tag = migration.databases === 0 ? NO_TAG : tagOfDatabase(target.state, db)
  if (tag !== NO_TAG) await connection.call(['SELECT', db])
  let cursor = '0'
  do {
    const [next, keys] = (await connection.call(['SCAN', cursor, 'COUNT', PAGE_KEYS])) as [Reply, Buffer[]]
    const values = await Promise.all(
      keys.map((key) => Promise.all([connection.call(['DUMP', key]), expiryOf(connection, key)])),
    )
    for (const [i, [payload, at]] of values.entries()) {
      const key = keys[i]!
      const bucket = (tag === NO_TAG ? null : databaseBucket(target.state, db)) ?? keyBucket(key, 0, key.length)
      if (!sender.marks.has(bucket)) throw slotHasMoved(bucket)
      // The key has expired since the scan.
      if (!Buffer.isBuffer(payload) || at === -2) continue
      sender
        .of(bucket)
        .select(tag)
        .add(['RESTORE', key, Math.max(0, at), payload, 'REPLACE', 'ABSTTL'])
    }
    const mark = newId()
    await sender.send(() => mark)
    onCopied(keys.length)
    cursor = replyText(next)!
  } while (cursor !== '0')
}

/** Unix ms, or -1 and -2 as PTTL gives them. Before Redis 7 a server reports only the remaining time. */
async function expiryOf(connection: Connection, key: Buffer): Promise<number> {
  const at = await connection.send(['PEXPIRETIME', key])
  if (!isError(at)) return Number(at)
  const left = Number(await connection.call(['PTTL', key]))
  return left < 0 ? left : Date.now() + left
}

/** The call counts of all write commands, by master and command. kv's own command table decides which are writes. */
async function writesOf({target, source, topology}: FollowerOptions): Promise<Map<string, string>> {
  const listed = (await target.link.call(['ACL', 'CAT', 'write'])) as Reply[]
  const writing = new Set(listed.map((name) => `cmdstat_${replyText(name)}`))
  const calls = new Map<string, string>()
  for (const {master} of topology.shards) {
    const reply = await source.send(master, ['INFO', 'commandstats'])
    for (const [, field, count] of (isError(reply) ? '' : replyText(reply)!).matchAll(/^(\S+):calls=(\d+)/gm))
      if (writing.has(field!) && count !== '0')
        calls.set(`${field!.slice('cmdstat_'.length).toUpperCase()} on ${formatAddress(master)}`, count!)
  }
  return calls
}

function refuseWrites(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): void {
  const written = [...after].filter(([name, count]) => before.get(name) !== count).map(([name]) => name)
  if (written.length === 0) return
  const text = `The old server took writes during the copy (${written.slice(0, 3).join(', ')}), so kv has not taken over.`
  throw new KvError('E_MIGRATION', text, 'Stop all writers and run it again, or `kv migrate abort`.')
}
