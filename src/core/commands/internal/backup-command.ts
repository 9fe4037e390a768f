/**
 * KVBACKUP, which `kv backup` sends to every master (tools/backup/take-backup.ts). Internal. The state belongs to the
 * connection.
 *
 *   FOLLOW ranges   the node follows those of the buckets that it serves, and replies with them
 *   READ            returns the next page of its feed: a `PageHead`, then pieces of records
 *   HOLD ms         pauses writes for at most that long, and reads
 *   RELEASE         ends the pause. Its reply, `Released`, is sent when the replicas have everything that was read
 */
import {formatBuckets, parseBuckets} from '../../../base/bucket-ranges.ts'
import {HOLD_MS_MAX, type PageHead, type Released} from '../../../protocol/backup.ts'
import {requireAllKeys} from '../../execution/admission/guard.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {BACKUPS_MAX} from '../../execution/backup/backups.ts'
import {recordedConfig} from '../../cluster/catalog/recorded-config.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {Feed} from '../../execution/backup/feed.ts'

function run(c: Context): void {
  if (!requireAllKeys(c)) return
  if (c.engine.cluster === null) return c.fail('ERR this node is in no cluster')
  if (c.engine.following.restore) return c.fail('ERR a restore has not finished, so some of the data is missing')
  const feed = c.engine.backups.feedOf(c.session)
  if (feed === null) return c.fail(`ERR ${BACKUPS_MAX} other backups are reading from this node`)
  if (c.argc === 3 && c.is(1, 'FOLLOW')) follow(c, feed)
  else if (c.argc === 2 && c.is(1, 'READ')) read(c, feed)
  else if (c.argc === 3 && c.is(1, 'HOLD')) hold(c, feed)
  else if (c.argc === 2 && c.is(1, 'RELEASE')) release(c, feed)
  else c.fail(ERR_SYNTAX)
}

function follow(c: Context, feed: Feed): void {
  const buckets = parseBuckets(c.text(2))
  if (!buckets) return c.fail('ERR buckets are ranges such as 0-99,200')
  // Without a lease this node may not have heard that it was replaced.
  c.out.bulkString(formatBuckets(c.engine.cluster!.hasLease ? feed.follow(buckets) : []))
}

function read({out}: Context, feed: Feed): void {
  const {records, dropped, left, isCurrent} = feed.read()
  out.array(1 + records.length)
  out.bulkString(JSON.stringify({dropped: formatBuckets(dropped), left, isCurrent} satisfies PageHead))
  for (const piece of records) out.bulkBuffer(piece)
}

function hold(c: Context, feed: Feed): void {
  const ms = c.integer(2)
  if (!(ms > 0 && ms <= HOLD_MS_MAX)) return c.fail(`ERR a hold lasts 1 to ${HOLD_MS_MAX} ms`)
  c.engine.backups.pause(c.session, ms)
  read(c, feed)
}

function release({engine, session, out}: Context, feed: Feed): void {
  const isUnchanged = feed.isUnchanged()
  const isCut = engine.backups.release(session) && isUnchanged
  const {map} = engine.cluster!
  const {catalog, wantsPassword} = map
  const needsPassword = wantsPassword || engine.users.nodePassword !== ''
  const content = isCut && {...catalog.content, config: recordedConfig(map, engine.databases.count)}
  const recorded = {scripts: [], libraries: [], ...content, needsPassword, version: catalog.version}
  out.bulkBuffer(Buffer.from(JSON.stringify({isCut, keys: feed.keys, catalog: recorded} satisfies Released)))
  engine.gate?.touchAll(false)
}

export const BACKUP_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'kvbackup',
    arity: -2,
    flags: ['admin', 'no_multi'],
    group: 'server',
    since: '7.2.4',
    complexity: 'O(N) where N is the number of bytes read',
    summary: 'Streams the buckets of this node to kv backup: FOLLOW ranges, READ, HOLD ms, RELEASE.',
    args: [
      {name: 'step', type: 'string'},
      {name: 'argument', type: 'string', optional: true},
    ],
    run,
  },
]
