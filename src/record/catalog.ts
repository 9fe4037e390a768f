/**
 * The stored form of scripts, function libraries and users: JSON in which a string has one character for each byte. The
 * cluster map, savefiles and data logs all use it, from feature level 5 on.
 */
import {FSYNC_MODES, type FsyncMode} from '../base/fsync-mode.ts'
import {isTagUsers, ownerOfKeys, type KeyOwners, type TagUsers} from '../base/keys/key-owner.ts'
import {databaseOfTag, isSpread, type Spread} from '../base/spread.ts'
import {DATABASES_DEFAULT, DATABASES_MAX} from '../constants.ts'
import {LOG_NOTE} from './log-entry.ts'
import {isIndexList, type StoredIndex} from '../base/search/stored-index.ts'

export interface StoredScript {
  readonly source: string
  /** True if the script came by SCRIPT LOAD, not by EVAL. Its client may then not have the source. */
  readonly isLoaded: boolean
}

export interface StoredFunction {
  readonly name: string
  readonly description: string | null
  readonly flags: readonly string[]
}

export interface StoredLibrary {
  readonly name: string
  /** Includes the first line, `#!lua name=...`. */
  readonly source: string
  readonly functions: readonly StoredFunction[]
}

export interface StoredUser {
  readonly name: string
  /** The rules that ACL SETUSER would need to create the user. Passwords appear as hashes. */
  readonly rules: readonly string[]
  /** Only for `default`: the password is not in the rules. Each node uses the password that it was given. */
  readonly hasNodePassword?: true
}

export interface CatalogContent {
  readonly scripts: readonly StoredScript[]
  readonly libraries: readonly StoredLibrary[]
  /** After SWAPDB: the tag of each database, by its index. One that is missing has its index as tag. */
  readonly databaseTags?: readonly number[]
  /** From feature level 8 on. */
  readonly spread?: Spread
  /** From feature level 6 on. */
  readonly users?: readonly StoredUser[]
  /** From feature level 9 on. */
  readonly indexes?: readonly StoredIndex[]
  /** From feature level 10 on. */
  readonly tagUsers?: TagUsers
}

/** The settings that a cluster has agreed on. The flags and files of single nodes are not included. */
export interface RecordedConfig {
  /** By name. */
  readonly settings: Readonly<Record<string, string>>
  /** notify-keyspace-events of the standalone port, as the catalog has it. */
  readonly databaseEvents: number
  readonly fsync: FsyncMode
  /** How many databases clients could select; 0 without a standalone port. A data log knows only the latter. */
  readonly databases?: number
}

/** The catalog in a log or a backup. Logs of kv 0.6 and older have neither users nor these fields. */
export interface RecordedCatalog extends CatalogContent {
  /** The nodes were started with a password. */
  readonly needsPassword?: boolean
  /** Counts the cluster's changes of libraries, users and databases. */
  readonly version?: number
  /** Files of kv 0.7 and older have none, and those versions ignore it. */
  readonly config?: RecordedConfig
}

type Fields = Readonly<Record<string, unknown>>

const NOTE_HEAD = Buffer.from('{"libraries":')

const isText = (value: unknown): boolean => typeof value === 'string'

function isListOf(value: unknown, isItem: (item: Fields) => boolean): boolean {
  return (
    Array.isArray(value) && value.every((item) => typeof item === 'object' && item !== null && isItem(item as Fields))
  )
}

export function isTextList(value: unknown): boolean {
  return Array.isArray(value) && value.every(isText)
}

export function isScriptList(value: unknown): boolean {
  return isListOf(value, ({source, isLoaded}) => isText(source) && typeof isLoaded === 'boolean')
}

export function isLibraryList(value: unknown): boolean {
  const isFunction = ({name, description, flags}: Fields): boolean =>
    isText(name) && (description === null || isText(description)) && isTextList(flags)
  return isListOf(
    value,
    ({name, source, functions}) => isText(name) && isText(source) && isListOf(functions, isFunction),
  )
}

export function isUserList(value: unknown): value is readonly StoredUser[] {
  return isListOf(
    value,
    ({name, rules, hasNodePassword = true}) => isText(name) && isTextList(rules) && hasNodePassword === true,
  )
}

export function isPermutation(value: unknown): boolean {
  if (!Array.isArray(value) || value.length > DATABASES_MAX) return false
  const tags = new Set<unknown>(value)
  return value.every((_, index) => tags.has(index))
}

export function isCatalogContent(value: unknown): value is CatalogContent {
  return isListOf(
    [value],
    ({scripts, libraries, databaseTags = [], users = [], indexes = [], spread, tagUsers}) =>
      (tagUsers === undefined || isTagUsers(tagUsers)) &&
      (spread === undefined || isSpread(spread)) &&
      isPermutation(databaseTags) &&
      isUserList(users) &&
      isIndexList(indexes) &&
      isScriptList(scripts) &&
      isLibraryList(libraries),
  )
}

export function isRecordedConfig(value: unknown): value is RecordedConfig {
  return isListOf(
    [value],
    ({settings, databaseEvents, fsync}) =>
      isListOf([settings], (byName) => isTextList(Object.values(byName))) &&
      Number.isSafeInteger(databaseEvents) &&
      FSYNC_MODES.includes(fsync as FsyncMode),
  )
}

/** How many databases the file's cluster had. Undefined if the file does not say. */
export function recordedDatabases(catalog: RecordedCatalog | undefined): number | undefined {
  return catalog?.config?.databases ?? catalog?.spread?.databases
}

/** Whose keys a file has. */
export function ownersIn(catalog: RecordedCatalog | undefined, databases = recordedDatabases(catalog)): KeyOwners {
  const {databaseTags, spread, tagUsers} = catalog ?? {}
  return {databaseTags, spread, tagUsers, databases: databases ?? DATABASES_DEFAULT}
}

/** The number of databases that clients must be able to select to reach the keys with these tags. */
export function databasesInUse(catalog: RecordedCatalog | undefined, tags: Iterable<number>): number {
  const owners = ownersIn(catalog)
  const used = [
    ...[...tags].filter((tag) => ownerOfKeys(owners, tag) === tag),
    ...(owners.spread ? [owners.spread.tag] : []),
  ]
  return 1 + Math.max(-1, ...used.map((tag) => databaseOfTag(owners, tag)))
}

export function encodeCatalog(catalog: RecordedCatalog): Buffer {
  const {
    libraries,
    scripts,
    databaseTags = [],
    spread,
    users,
    indexes,
    tagUsers,
    needsPassword,
    version,
    config,
  } = catalog
  const tags = databaseTags.length > 0 && {databaseTags}
  return Buffer.from(
    JSON.stringify({libraries, scripts, ...tags, spread, users, indexes, tagUsers, needsPassword, version, config}),
  )
}

/** Returns null if the bytes are not a valid catalog. */
export function decodeCatalog(bytes: Buffer): RecordedCatalog | null {
  try {
    const value: unknown = JSON.parse(bytes.toString())
    return isCatalogContent(value) ? value : null
  } catch {
    return null
  }
}

/** True for a log entry that sets the libraries, users and database tags from that point on. */
export function isCatalogNote(kind: number, body: Buffer): boolean {
  return kind === LOG_NOTE && body.subarray(0, NOTE_HEAD.length).equals(NOTE_HEAD)
}
