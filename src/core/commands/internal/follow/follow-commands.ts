/**
 * The commands with which `kv migrate` works. Internal. Their arguments and replies are JSON (protocol/migration.ts).
 *
 *   KVFOLLOW STATE                      replies with the `FollowState`, as all but the next do
 *   KVFOLLOW SET token migration [tags] has the cluster agree on the migration, and on the databases' tags, if the
 *   present one has this token
 *   KVFOLLOW REPORT report login        the follower's heartbeat
 *   KVFOLLOW LIMIT limit                see `ApplyLimit`; null ends it
 */
import {isPermutation} from '../../../../record/catalog.ts'
import {ERR_MIGRATION_CHANGED, FOLLOWER_SILENCE_MS, isActive, isMigration} from '../../../../protocol/migration.ts'
import {isConverting} from '../../../../base/spread.ts'
import {ERR_CONVERTING} from '../../../../protocol/spread-rules.ts'
import {requireAllKeys} from '../../../execution/admission/guard.ts'
import {ERR_SYNTAX} from '../../../execution/context.ts'
import {changeCatalog} from '../../../execution/cluster-wide/catalog-change.ts'
import {Refusal} from '../../../execution/script/shebang.ts'
import {kvapply} from './apply.ts'
import type {ApplyLimit, FollowState, FollowerReport, SourceLogin} from '../../../../protocol/migration.ts'
import type {ArgumentSpec, CommandSpec} from '../../../execution/command/command.ts'
import type {Context} from '../../../execution/context.ts'
import type {Heard} from '../../../execution/database/following.ts'

/** A report of a thousand masters fits, and so does a chain of certificates. */
const JSON_BYTES_MAX = 1024 * 1024

function kvfollow(c: Context): void {
  if (!requireAllKeys(c, 'write')) return
  const {following} = c.engine
  if (c.is(1, 'SET') && (c.argc === 4 || c.argc === 5)) return set(c)
  if (c.is(1, 'REPORT') && c.argc === 4) {
    const report = objectAt<FollowerReport>(c, 2)
    if (!Array.isArray(report?.shards)) return c.fail(ERR_SYNTAX)
    if (isActive(following.migration) && report.follower === following.migration.follower) {
      following.report = {value: report, at: c.now}
      following.login = objectAt<SourceLogin>(c, 3)
    }
  } else if (c.is(1, 'LIMIT') && c.argc === 3) {
    const value = objectAt<ApplyLimit>(c, 2)
    following.limit = value && {value, at: c.now}
  } else if (!c.is(1, 'STATE') || c.argc !== 2) return c.fail(ERR_SYNTAX)
  c.out.bulkString(JSON.stringify(stateOf(c)))
}

function stateOf({engine, now}: Context): FollowState {
  const {migration, report, limit, crossing} = engine.following
  const fresh = <T>(heard: Heard<T> | null): T | null =>
    heard !== null && now - heard.at < FOLLOWER_SILENCE_MS ? heard.value : null
  const last = report?.value.failure === undefined ? fresh(report) : report.value
  const passing = engine.databases.forwarding?.passing ?? {clients: 0, waiting: 0}
  return {
    migration,
    report: last?.follower === migration?.follower ? last : null,
    limit: fresh(limit),
    passing,
    ...(crossing && {crossing}),
  }
}

function set(c: Context): void {
  const [follows, migration] = [c.text(2), objectAt(c, 3)]
  const tags = c.argc === 5 ? objectAt<number[]>(c, 4) : undefined
  if (!isMigration(migration) || !/^[0-9a-f]{16}$/.test(migration.token)) return c.fail(ERR_SYNTAX)
  if (tags !== undefined && !isPermutation(tags)) return c.fail(ERR_SYNTAX)
  const {token} = migration
  try {
    changeCatalog(c, (catalog) => {
      if (catalog.tokens.includes(token)) return null
      if (isActive(migration) && !isActive(catalog.migration) && isConverting(catalog.spread))
        throw new Refusal(ERR_CONVERTING)
      if (catalog.restore) throw new Refusal('ERR a restore is under way: see kv cluster check')
      if ((catalog.migration?.token ?? '') !== follows) throw new Refusal(ERR_MIGRATION_CHANGED)
      return {type: 'migration', version: catalog.version, token, migration, ...(tags && {tags})}
    })
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    c.fail(error.message)
  }
}

/** Null if the argument is not a JSON object. */
function objectAt<T extends object>({request}: Context, i: number): T | null {
  const [from, length] = [request.off[i]!, Math.min(request.len[i]!, JSON_BYTES_MAX)]
  try {
    const value: unknown = JSON.parse(request.buf.toString('utf8', from, from + length))
    return typeof value === 'object' ? (value as T | null) : null
  } catch {
    return null
  }
}

const text = (name: string): ArgumentSpec => ({name, type: 'string'})

export const FOLLOW_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'kvfollow',
    arity: -2,
    flags: ['admin', 'no_multi', 'skip_slowlog'],
    group: 'server',
    since: '7.2.4',
    complexity: 'O(1)',
    summary: 'Reads and changes the state of a migration for kv migrate: STATE, SET, REPORT, LIMIT.',
    args: [text('step'), {...text('argument'), optional: true, multiple: true}],
    run: kvfollow,
  },
  {
    name: 'kvapply',
    arity: -5,
    flags: ['write', 'admin', 'no_multi'],
    keys: {first: 1, last: 1, step: 1, flags: ['RW', 'access', 'update']},
    formsKeys: true,
    group: 'server',
    since: '7.2.4',
    complexity: 'Depends on the commands that it applies.',
    summary: 'Runs commands of the old server in one bucket, exactly once, for kv migrate.',
    args: [
      {name: 'key', type: 'key'},
      ...['follower', 'from', 'to'].map(text),
      {...text('commands'), optional: true, multiple: true},
    ],
    run: kvapply,
  },
]
