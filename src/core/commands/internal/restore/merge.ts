/**
 * Joins the users, functions and settings of a file with those of a running cluster. The cluster keeps its own users,
 * its password and its memory limit. A function that both define differently is an error, because either choice would
 * break an application.
 */
import {DEFAULT_USER} from '../../../../base/user-names.ts'
import {isMemoryLimit, type RestoreOutlook, type SkippedSetting} from '../../../../protocol/restore.ts'
import {mainName} from '../../../../protocol/settings.ts'
import {isOpenWith} from '../../../execution/acl/user-rules.ts'
import {usersProblem} from '../../../execution/acl/users-file.ts'
import {formatEvents} from '../../../storage/changes/events.ts'
import {EVENTS} from '../../server/config/config-cluster.ts'
import {clusterPortContext, isSetting, trySettings} from '../../server/config/config-table.ts'
import {checkTogether} from '../../scripting/function-commands.ts'
import {Refusal} from '../../../execution/script/shebang.ts'
import type {RecordedCatalog, StoredUser} from '../../../../record/catalog.ts'
import type {Catalog, RestoredCatalog} from '../../../cluster/map/catalog.ts'
import type {CommandPort} from '../../../execution/context.ts'
import {indexesToAdd} from '../../../execution/cluster-wide/index-catalog.ts'

/** Throws a Refusal. */
export function merge(
  engine: CommandPort,
  own: Catalog,
  file: RecordedCatalog,
  token: string,
): {readonly added: RestoredCatalog; readonly outlook: RestoreOutlook} {
  const {scripts, databaseTags = [], spread, config} = file
  const libraries = file.libraries.filter(({source}) => !own.libraries.some((one) => one.source === source))
  checkTogether([...own.libraries, ...libraries])

  const {nodePassword} = engine.users
  const ownUsers = new Map(own.users.map((user) => [user.name, JSON.stringify(user)]))
  const isKept = (user: StoredUser): boolean =>
    ownUsers.has(user.name)
      ? ownUsers.get(user.name) !== JSON.stringify(user)
      : user.name === DEFAULT_USER && nodePassword !== '' && !user.hasNodePassword
  const fileUsers = file.users ?? []
  const users = fileUsers.filter((user) => !isKept(user) && !ownUsers.has(user.name))
  const problem = usersProblem([...own.users, ...users], engine.table)
  if (problem !== null) throw new Refusal(`ERR ${problem}`)

  const tried = Object.entries(config?.settings ?? {}).map(([name, value]) => {
    return {name, value, why: whyNot(engine, name, value)}
  })
  const settings = tried.filter(({why}) => why === null).map(({name, value}) => ({name, value, token}))
  const databaseEvents = config?.databaseEvents ?? 0
  const indexes = indexesToAdd({indexes: own.indexes, spread: spread ?? null}, file.indexes ?? [], token)
  const hasEvents = formatEvents(databaseEvents) !== ''
  return {
    added: {
      scripts,
      libraries,
      users,
      databaseTags,
      settings,
      databaseEvents,
      ...(spread && {spread}),
      ...(indexes.length > 0 && {indexes}),
    },
    outlook: {
      users: fileUsers.filter((user) => !isKept(user)).map(({name}) => name),
      keptUsers: fileUsers.filter(isKept).map(({name}) => name),
      settings: [...new Set([...settings.map(({name}) => name), ...(hasEvents ? [EVENTS] : [])])],
      skippedSettings: tried.filter((one): one is SkippedSetting => one.why !== null),
      isOpen: isOpenWith([...own.users, ...users], nodePassword !== ''),
      wasOpen: isOpenWith(fileUsers, file.needsPassword === true),
    },
  }
}

/** Why the target does not take this setting, or null. */
function whyNot(engine: CommandPort, name: string, value: string): string | null {
  if (isMemoryLimit(name)) return 'the cluster keeps its own memory limit'
  const replicas = (engine.cluster?.map.wantedCopies() ?? 1) - 1
  if (mainName(name) === 'min-replicas-to-write' && Number(value) > replicas)
    return 'the cluster has fewer replicas, and would refuse all writes'
  const c = clusterPortContext(engine)
  if (!isSetting(c, name)) return 'this version of kv has no such setting'
  const tried = trySettings(c, [[name, value]])
  return typeof tried === 'string' ? tried.replace(/^ERR (CONFIG SET failed \(.*?\) - )?/, '') : null
}
