/**
 * The commands with which `kv restore` works. Internal. `restore` and `catalog` are JSON (protocol/restore.ts,
 * record/catalog.ts). `revision` is that of the restore under way, or 0 if there is none.
 *
 *   KVRESTORE CHECK catalog                     replies with a `RestoreOutlook`, and changes nothing
 *   KVRESTORE SET revision restore              begins a restore or takes it over, and replies with its new revision
 *   KVRESTORE FINISH revision token [catalog]   installs the catalog and lifts the fence, in one step
 *   KVRESTORE ABORT revision token              lifts the fence
 */
import {isCatalogContent, isRecordedConfig, type RecordedCatalog} from '../../../../record/catalog.ts'
import {isActive} from '../../../../protocol/migration.ts'
import {ERR_RESTORE_CHANGED, isRestore} from '../../../../protocol/restore.ts'
import {isConverting} from '../../../../base/spread.ts'
import {ERR_CONVERTING} from '../../../../protocol/spread-rules.ts'
import {requireAllKeys} from '../../../execution/admission/guard.ts'
import {mayUse} from '../../server/config/config-operator.ts'
import {ERR_SYNTAX, type Context} from '../../../execution/context.ts'
import {changeCatalog} from '../../../execution/cluster-wide/catalog-change.ts'
import {Refusal} from '../../../execution/script/shebang.ts'
import {kvfill, revisionProblem} from './fill.ts'
import {merge} from './merge.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {Catalog, RestorationEntry} from '../../../cluster/map/catalog.ts'
import type {ArgumentSpec, CommandSpec} from '../../../execution/command/command.ts'

/** A catalog does what these commands do, so it needs their permissions. */
const CATALOG_COMMANDS = ['acl|setuser', 'config|set', 'function|load']

function kvrestore(c: Context): void {
  if (!requireAllKeys(c, 'write')) return
  try {
    if (c.is(1, 'CHECK') && c.argc === 3) check(c)
    else if (c.is(1, 'SET') && c.argc === 4) set(c)
    else if (c.is(1, 'FINISH') && (c.argc === 4 || c.argc === 5)) finish(c)
    else if (c.is(1, 'ABORT') && c.argc === 4) change(c, c.text(3), () => ({restore: null, isAborted: true}))
    else c.fail(ERR_SYNTAX)
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    c.fail(error.message)
  }
}

function check(c: Context): void {
  const file = catalogAt(c, 2)
  if (file === null) return
  c.out.bulkString(JSON.stringify(merge(c.engine, c.engine.scripting.catalog, file, '').outlook))
}

function set(c: Context): void {
  const {scripting} = c.engine
  const wanted = jsonAt(c, 3)
  if (!isRestore(wanted)) return c.fail(ERR_SYNTAX)
  const answer = (out: ReplyWriter): void => {
    const {restore} = scripting.catalog
    if (restore?.token === wanted.token) out.integer(restore.revision)
    else out.error(ERR_RESTORE_CHANGED)
  }
  const plan: Plan = ({migration, restore, spread, version}) => {
    if (!restore && isConverting(spread)) throw new Refusal(ERR_CONVERTING)
    if (isActive(migration)) throw new Refusal('ERR a migration is under way: see kv migrate status')
    return {restore: {...wanted, revision: version + 1}}
  }
  change(c, wanted.token, plan, answer)
}

function finish(c: Context): void {
  const {engine} = c
  const token = c.text(3)
  const file = c.argc === 5 ? catalogAt(c, 4) : undefined
  if (file === null) return
  const into = engine.following.restore?.into
  if (into) engine.tagUsage.note('databases', into.tag)
  engine.tagUsage.add(file?.tagUsers ?? {})
  change(c, token, (own) => ({restore: null, ...(file && {added: merge(engine, own, file, token).added})}))
}

type Plan = (catalog: Catalog) => Omit<RestorationEntry, 'type' | 'version' | 'token'>

/** A request that is sent again has the same token, and changes nothing. Throws a Refusal. */
function change(c: Context, token: string, plan: Plan, answer?: (out: ReplyWriter) => void): void {
  const revision = c.integer(2)
  if (!/^[0-9a-f]{16}$/.test(token) || !(revision >= 0)) return c.fail(ERR_SYNTAX)
  let entry: RestorationEntry | undefined
  const next = (catalog: Catalog): RestorationEntry | null => {
    const {tokens, version} = catalog
    if (tokens.includes(token)) return null
    const problem = revisionProblem(catalog, revision)
    if (problem !== null) throw new Refusal(problem)
    if (entry?.version !== version) entry = {type: 'restoration', version, token, ...plan(catalog)}
    return entry
  }
  changeCatalog(c, next, answer)
}

/** Parses the catalog in argument `i`. Null if an error was written. */
function catalogAt(c: Context, i: number): RecordedCatalog | null {
  if (!CATALOG_COMMANDS.every((name) => mayUse(c, name))) return null
  const value = jsonAt(c, i)
  const {config} = (value ?? {}) as RecordedCatalog
  if (isCatalogContent(value) && (config === undefined || isRecordedConfig(config))) return value
  c.fail(ERR_SYNTAX)
  return null
}

function jsonAt(c: Context, i: number): unknown {
  try {
    return JSON.parse(c.copy(i).toString())
  } catch {
    return null
  }
}

const text = (name: string): ArgumentSpec => ({name, type: 'string'})
const MORE: ArgumentSpec = {...text('argument'), optional: true, multiple: true}

export const RESTORE_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'kvrestore',
    arity: -3,
    flags: ['admin', 'no_multi', 'noscript', 'skip_slowlog', 'skip_monitor'],
    group: 'server',
    since: '7.2.4',
    complexity: 'O(N) where N is the size of the users, functions and settings.',
    summary: 'Begins and ends a restore for kv restore: CHECK, SET, FINISH, ABORT.',
    args: [text('step'), MORE],
    run: kvrestore,
  },
  {
    name: 'kvfill',
    arity: -4,
    flags: ['write', 'admin', 'no_multi', 'noscript'],
    keys: {first: 1, last: 1, step: 1, flags: ['RW', 'access', 'update']},
    formsKeys: true,
    group: 'server',
    since: '7.2.4',
    complexity: 'O(N) where N is the size of the records or of the bucket.',
    summary: 'Writes and checks one bucket for kv restore: COUNT, DIGEST, CLEAR, LOAD.',
    args: [{name: 'key', type: 'key'}, {name: 'revision', type: 'integer'}, text('step'), MORE],
    run: kvfill,
  },
]
