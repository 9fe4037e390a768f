/**
 * Whose key is this? The stored name `{7}:cart` may be the key `:cart` of database 7, or a cluster client's key with
 * the hash tag 7. Whatever deletes, splits or renames keys by database asks here.
 *
 * From LEVEL_10 on, a cluster records for each tag which kinds of client have used it. That record decides. Without
 * one, a tag belongs to its database if clients can select that database.
 */
import {DATABASES_MAX} from '../../constants.ts'
import {NO_TAG} from '../database-tag.ts'
import {SPREAD_TAG, databaseOfTag, ownerOfTag, type DatabaseLayout} from '../spread.ts'

/** Tags in ascending order. Both lists only grow. */
export interface TagUsers {
  /** The tags whose keys clients have used as those of a database. */
  readonly databases: readonly number[]
  /** The tags with which clients of the cluster port have begun the names of keys. */
  readonly cluster: readonly number[]
}

export type TagUser = keyof TagUsers

export const NO_TAG_USERS: TagUsers = {databases: [], cluster: []}

export interface KeyOwners extends DatabaseLayout {
  /** How many databases clients can select. 0 if no node has a standalone port. */
  readonly databases: number
  readonly tagUsers?: TagUsers | undefined
}

export function isTagUsers(value: unknown): value is TagUsers {
  const isTag = (tag: unknown): boolean => Number.isInteger(tag) && Number(tag) >= 0 && Number(tag) < DATABASES_MAX
  const {databases, cluster} = (value ?? {}) as Partial<TagUsers>
  return [databases, cluster].every((tags) => Array.isArray(tags) && tags.every(isTag))
}

/** Returns `old` itself if `added` has nothing new. */
export function withTagUsers(old: TagUsers, added: Partial<TagUsers>): TagUsers {
  const union = (user: TagUser): number[] => [...new Set([...old[user], ...(added[user] ?? [])])].sort((a, b) => a - b)
  const [databases, cluster] = [union('databases'), union('cluster')]
  return databases.length + cluster.length === old.databases.length + old.cluster.length ? old : {databases, cluster}
}

/**
 * The tag of the database that owns the stored keys which begin with this tag, or with none. The keys of the cluster
 * port get SPREAD_TAG if a database is spread, and otherwise NO_TAG. They keep their stored names.
 */
export function ownerOfKeys(owners: KeyOwners, tag: number): number {
  const {spread, databases, tagUsers = NO_TAG_USERS} = owners
  const owner = ownerOfTag(spread, tag)
  if (owner === NO_TAG || owner === SPREAD_TAG || tagUsers.databases.includes(tag)) return owner
  return tagUsers.cluster.includes(tag) || databaseOfTag(owners, tag) >= databases ? ownerOfTag(spread, NO_TAG) : owner
}

/** For a tag that belongs to its database: false if some of its keys may be those of cluster clients. */
export function isOnlyOfDatabase({tagUsers = NO_TAG_USERS}: KeyOwners, tag: number): boolean {
  return tagUsers.databases.includes(tag) && !tagUsers.cluster.includes(tag)
}

/** The record that gives the keys with these tags the same owners in another cluster. */
export function tagUsersOf(owners: KeyOwners, tags: Iterable<number>): TagUsers {
  const isOfCluster = (tag: number): boolean =>
    ownerOfTag(owners.spread, tag) === tag && ownerOfKeys(owners, tag) !== tag
  return withTagUsers(owners.tagUsers ?? NO_TAG_USERS, {cluster: [...tags].filter(isOfCluster)})
}
