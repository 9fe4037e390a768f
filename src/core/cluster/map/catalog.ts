/**
 * The cluster's scripts, functions, users, indexes, settings and database configuration. The catalog is part of the
 * cluster map, so every node has it, including a new or restarted one. A proposal may arrive late or twice, so each
 * entry names the state that it follows. Entries do not change the map's revision, because clients need not learn of
 * them.
 */
import {NO_TAG_USERS, withTagUsers, type TagUsers} from '../../../base/keys/key-owner.ts'
import {sha1} from '../../../base/native/sha1.ts'
import {
  CATALOG_EVAL_SCRIPTS_MAX,
  CATALOG_SCRIPTS_MAX,
  CATALOG_SCRIPT_BYTES_MAX,
  DATABASES_MAX,
} from '../../../constants.ts'
import {isCatalogContent, isTextList} from '../../../record/catalog.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {isMigration, type Migration} from '../../../protocol/migration.ts'
import {isRestore, type Restore} from '../../../protocol/restore.ts'
import type {Spread} from '../../../base/spread.ts'
import type {CatalogContent, StoredLibrary, StoredScript, StoredUser} from '../../../record/catalog.ts'
import type {StoredIndex} from '../../../base/search/stored-index.ts'

/**
 * How many tokens of recent changes are kept. A proposer finds its own change by its token, even if the change arrived
 * in a Raft snapshot.
 */
const TOKENS_MAX = 256

/** A value of CONFIG SET for all nodes. */
export interface StoredSetting {
  readonly name: string
  readonly value: string
  /**
   * The token of the change that set the value. A new token makes nodes apply the value again, even if it is the same.
   */
  readonly token: string
}

/** The content that a restore adds to the catalog when it finishes. */
export interface RestoredCatalog
  extends
    Required<Omit<CatalogContent, 'spread' | 'indexes' | 'tagUsers'>>,
    Pick<CatalogContent, 'spread' | 'indexes'> {
  readonly settings: readonly StoredSetting[]
  /** The restored `notify-keyspace-events` bits. 0 keeps the cluster's current value. */
  readonly databaseEvents: number
}

/** A step of `kv restore`. The restore ends when `restore` is null. */
export interface RestorationEntry {
  readonly type: 'restoration'
  readonly version: number
  readonly token: string
  readonly restore: Restore | null
  readonly isAborted?: boolean
  readonly added?: RestoredCatalog
}

export type CatalogEntry =
  | RestorationEntry
  | {readonly type: 'scripts'; readonly flushes: number; readonly scripts: readonly StoredScript[]}
  | {readonly type: 'scripts-flushed'; readonly flushes: number}
  | {
      readonly type: 'libraries'
      readonly version: number
      readonly token: string
      readonly removed: readonly string[]
      readonly added: readonly StoredLibrary[]
    }
  | {
      readonly type: 'users'
      readonly version: number
      readonly token: string
      readonly removed: readonly string[]
      readonly added: readonly StoredUser[]
    }
  | {
      readonly type: 'indexes'
      readonly version: number
      readonly token: string
      /** The ids of the removed indexes. */
      readonly removed: readonly string[]
      readonly added: readonly StoredIndex[]
    }
  | {
      readonly type: 'settings'
      readonly version: number
      readonly token: string
      readonly removed: readonly string[]
      readonly added: readonly StoredSetting[]
    }
  | {
      readonly type: 'swap-databases'
      readonly version: number
      readonly token: string
      readonly first: number
      readonly second: number
    }
  /** A phase of `kv database spread`. A null `spread` cancels it. */
  | {readonly type: 'spread'; readonly version: number; readonly token: string; readonly spread: Spread | null}
  | {readonly type: 'database-events'; readonly version: number; readonly token: string; readonly bits: number}
  | {
      readonly type: 'migration'
      readonly version: number
      readonly token: string
      readonly migration: Migration
      /** The databases' tags, after a SWAPDB on the source. */
      readonly tags?: readonly number[]
    }
  /** `pin` keeps the databases in these buckets on this node, at an operator's request. `unpin` removes all pins. */
  | {readonly type: 'pin'; readonly node: string; readonly buckets: string}
  | {readonly type: 'unpin'}
  | {readonly type: 'tag-users'; readonly added: TagUsers}

export interface CatalogSnapshot extends CatalogContent {
  readonly pins?: readonly (readonly [bucket: number, node: string])[]
  readonly databaseEvents?: number
  readonly settings?: readonly StoredSetting[]
  readonly migration?: Migration
  /** The restore in progress. */
  readonly restore?: Restore
  readonly flushes: number
  readonly version: number
  readonly tokens: readonly string[]
}

/** Returns the value's size in a snapshot of the cluster map. */
export function storedBytes(value: StoredScript | readonly StoredLibrary[]): number {
  return Buffer.byteLength(JSON.stringify(value))
}

function isPin(value: unknown): boolean {
  return Array.isArray(value) && Number.isInteger(value[0]) && typeof value[1] === 'string'
}

export function isSettingList(value: unknown): value is readonly StoredSetting[] {
  const isSetting = (one: Partial<StoredSetting> | null): boolean => isTextList([one?.name, one?.value, one?.token])
  return Array.isArray(value) && value.every(isSetting)
}

export function isRestoredCatalog(value: unknown): boolean {
  if (!isCatalogContent(value)) return false
  const {users, databaseTags, settings, databaseEvents} = value as Partial<RestoredCatalog>
  return !!users && !!databaseTags && isSettingList(settings) && Number.isSafeInteger(databaseEvents)
}

export function isCatalogSnapshot(value: CatalogSnapshot): boolean {
  return (
    isCatalogContent(value) &&
    [value.flushes, value.version, value.databaseEvents ?? 0].every(Number.isSafeInteger) &&
    isTextList(value.tokens) &&
    isSettingList(value.settings ?? []) &&
    (value.migration === undefined || isMigration(value.migration)) &&
    (value.restore === undefined || isRestore(value.restore)) &&
    (value.pins === undefined || (Array.isArray(value.pins) && value.pins.every(isPin)))
  )
}

function exchanged<T extends {readonly name: string}>(
  all: readonly T[],
  {removed, added}: {readonly removed: readonly string[]; readonly added: readonly T[]},
): T[] {
  const gone = new Set(removed)
  return [...all.filter(({name}) => !gone.has(name)), ...added]
}

export class Catalog {
  /** The scripts by SHA-1, oldest first. */
  readonly scripts = new Map<string, StoredScript>()
  scriptBytes = 0
  flushes: number
  /** Each change replaces this array, so readers can detect changes by identity. */
  libraries: readonly StoredLibrary[]
  /** Like `libraries`, the arrays `users` and `indexes` are replaced on each change. */
  users: readonly StoredUser[]
  indexes: readonly StoredIndex[]
  /** The settings, oldest first. Each change replaces the array. They are not in `content`, so savefiles omit them. */
  settings: readonly StoredSetting[]
  /** The tag of each database (see CatalogContent). Each change replaces the array. */
  databaseTags: readonly number[]
  spread: Spread | null
  /** Each change replaces the object. */
  tagUsers: TagUsers
  /** notify-keyspace-events of the standalone port, as bits of changes/events.ts. */
  databaseEvents: number
  /** By bucket, the id of the node that its database is pinned to, regardless of where its clients connect. */
  readonly pins: Map<number, string>
  /** The most recent migration, or null. Each change replaces the object. */
  migration: Migration | null
  /** The restore in progress, or null. Each change replaces the object. */
  restore: Restore | null
  /**
   * Counts the catalog's changes, except those of scripts, pins and `tagUsers`. An entry applies only if it names this
   * version.
   */
  version: number
  tokens: readonly string[]
  /** The SHA-1s of the scripts that were added by EVAL. They are evicted before those from SCRIPT LOAD. */
  readonly #evaluated = new Set<string>()

  constructor(snapshot: Partial<CatalogSnapshot> = {}) {
    const {scripts = [], libraries = [], flushes = 0, version = 0, tokens = []} = snapshot
    this.pins = new Map(snapshot.pins)
    this.users = snapshot.users ?? []
    this.indexes = snapshot.indexes ?? []
    this.settings = snapshot.settings ?? []
    this.migration = snapshot.migration ?? null
    this.restore = snapshot.restore ?? null
    this.databaseTags = snapshot.databaseTags ?? []
    this.spread = snapshot.spread ?? null
    this.tagUsers = snapshot.tagUsers ?? NO_TAG_USERS
    this.databaseEvents = snapshot.databaseEvents ?? 0
    for (const script of scripts) this.#add(script)
    this.flushes = flushes
    this.libraries = libraries
    this.version = version
    this.tokens = tokens
  }

  /** The part of the catalog that savefiles hold, or null if that part is empty. */
  get content(): CatalogContent | null {
    const {scripts, libraries, databaseTags, users, indexes, spread, tagUsers} = this
    const count = scripts.size + libraries.length + databaseTags.length + users.length + indexes.length
    if (count === 0 && spread === null && tagUsers === NO_TAG_USERS) return null
    const some = {...(databaseTags.length > 0 && {databaseTags}), ...(users.length > 0 && {users})}
    return {
      scripts: [...scripts.values()],
      libraries,
      ...some,
      ...(indexes.length > 0 && {indexes}),
      ...(spread && {spread}),
      ...(tagUsers !== NO_TAG_USERS && {tagUsers}),
    }
  }

  /** Returns undefined if the catalog was never used. */
  toSnapshot(): CatalogSnapshot | undefined {
    const {content, flushes, version, tokens, databaseEvents, pins, settings, migration, restore} = this
    return content || flushes + version + pins.size + settings.length > 0
      ? {
          scripts: [],
          libraries: [],
          ...content,
          flushes,
          version,
          tokens,
          ...(pins.size > 0 && {pins: [...pins]}),
          ...(databaseEvents !== 0 && {databaseEvents}),
          ...(settings.length > 0 && {settings}),
          ...(migration && {migration}),
          ...(restore && {restore}),
        }
      : undefined
  }

  apply(entry: CatalogEntry): void {
    if (entry.type === 'pin') for (const bucket of parseBuckets(entry.buckets) ?? []) this.pins.set(bucket, entry.node)
    else if (entry.type === 'unpin') this.pins.clear()
    else if (entry.type === 'tag-users') this.tagUsers = withTagUsers(this.tagUsers, entry.added)
    else if (entry.type !== 'scripts' && entry.type !== 'scripts-flushed') {
      if (entry.version !== this.version) return
      if (entry.type === 'swap-databases') this.#swap(entry.first, entry.second)
      else if (entry.type === 'database-events') this.databaseEvents = entry.bits
      else if (entry.type === 'spread') this.spread = entry.spread
      else if (entry.type === 'users') this.users = exchanged(this.users, entry)
      else if (entry.type === 'indexes')
        this.indexes = [...this.indexes.filter(({id}) => !entry.removed.includes(id)), ...entry.added]
      else if (entry.type === 'settings') this.settings = exchanged(this.settings, entry)
      else if (entry.type === 'restoration') this.#restore(entry)
      else if (entry.type === 'migration') {
        this.migration = entry.migration
        this.databaseTags = entry.tags ?? this.databaseTags
      } else this.libraries = exchanged(this.libraries, entry)
      this.tokens = [...this.tokens, entry.token].slice(-TOKENS_MAX)
      this.version++
    } else if (entry.flushes !== this.flushes) return
    else if (entry.type === 'scripts') for (const script of entry.scripts) this.#add(script)
    else {
      this.scripts.clear()
      this.#evaluated.clear()
      this.scriptBytes = 0
      this.flushes++
    }
  }

  #restore({restore, added}: RestorationEntry): void {
    this.restore = restore
    if (!added) return
    const {settings} = added
    for (const script of added.scripts) this.#add(script)
    this.libraries = [...this.libraries, ...added.libraries]
    this.users = [...this.users, ...added.users]
    this.indexes = [...this.indexes, ...(added.indexes ?? [])]
    this.settings = exchanged(this.settings, {removed: settings.map(({name}) => name), added: settings})
    this.databaseTags = added.databaseTags
    this.spread = added.spread ?? null
    this.databaseEvents = added.databaseEvents || this.databaseEvents
  }

  #swap(first: number, second: number): void {
    const before = (index: number): number => this.databaseTags[index] ?? index
    const tags = Array.from({length: DATABASES_MAX}, (_, index) => before(index))
    tags[first] = before(second)
    tags[second] = before(first)
    this.databaseTags = tags.slice(0, tags.findLastIndex((tag, index) => tag !== index) + 1)
  }

  #add(script: StoredScript): void {
    const {scripts} = this
    const evaluated = this.#evaluated
    const sha = sha1(script.source)
    if (scripts.get(sha)?.isLoaded) return
    if (scripts.has(sha)) this.#remove(sha)
    scripts.set(sha, script)
    this.scriptBytes += storedBytes(script)
    if (!script.isLoaded) evaluated.add(sha)
    while (
      evaluated.size > CATALOG_EVAL_SCRIPTS_MAX ||
      scripts.size > CATALOG_SCRIPTS_MAX ||
      this.scriptBytes > CATALOG_SCRIPT_BYTES_MAX
    ) {
      this.#remove((evaluated.size > 0 ? evaluated : scripts).keys().next().value!)
    }
  }

  #remove(sha: string): void {
    this.scriptBytes -= storedBytes(this.scripts.get(sha)!)
    this.scripts.delete(sha)
    this.#evaluated.delete(sha)
  }
}
