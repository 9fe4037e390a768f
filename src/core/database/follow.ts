/** Applies the catalog's database settings to this node. */
import {tagOf} from '../../base/database-tag.ts'
import {EVENTS_OFF} from '../changes/events.ts'
import {MANY_DATABASES} from './indexes.ts'
import type {Following} from '../follow/following.ts'
import type {Roles} from '../replication/roles.ts'
import type {Catalog} from '../cluster/catalog/catalog.ts'
import type {Databases} from './databases.ts'
import type {Effects} from '../changes/effects.ts'
import type {Blocking} from '../waiting/blocking.ts'
import type {Host} from '../host.ts'

interface Follower {
  readonly databases: Databases
  readonly effects: Effects
  readonly blocking: Blocking
  readonly host: Host
  readonly roles: Roles
  readonly following: Following
}

export function followCatalog(engine: Follower, catalog: Catalog): void {
  const {databases} = engine
  const {events} = engine.effects
  events.databaseSetting = (catalog.databaseEvents || events.startSetting) & ~EVENTS_OFF
  engine.following.adopt(engine, catalog)
  const before = databases.tags
  const now = (databases.tags = catalog.databaseTags)
  if (before === now) return
  const indexes = [...(before.length > now.length ? before : now).keys()]
  const swapped = indexes.filter((index) => (before[index] ?? index) !== (now[index] ?? index))
  if (swapped.length > 0) tellOfSwap(engine, swapped)
}

/** These databases have other keys now, and perhaps other masters. */
function tellOfSwap({databases, effects, blocking, host}: Follower, indexes: readonly number[]): void {
  for (const session of blocking.sessions) if (indexes.includes(session.database)) blocking.handBack(session)
  const tags = indexes.map((index) => databases.of(index).tag)
  effects.watches.touchAll((key) => tags.includes(tagOf(key, 0, key.length)))
  for (const session of host.sessions()) {
    const watched = session.watchedDatabase
    if (watched === MANY_DATABASES || indexes.includes(watched)) session.isDirty = true
  }
}
