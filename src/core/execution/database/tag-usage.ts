/**
 * Notes which kinds of client use the keys of each tag (base/keys/key-owner.ts), and adds that to the catalog. A master
 * knows it at once, and the other nodes learn it in the background. That takes at most two entries for each tag.
 *
 * Hot path: a command costs one load, unless its bucket has a tag that its kind of client has not used yet.
 */
import {LEVEL_10} from '../../../base/feature-level.ts'
import {NO_TAG, tagBucket, tagOf} from '../../../base/database-tag.ts'
import {NO_TAG_USERS, ownerOfKeys, withTagUsers} from '../../../base/keys/key-owner.ts'
import {BUCKET_COUNT, DATABASES_MAX, PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {selectableDatabases} from '../../cluster/catalog/recorded-config.ts'
import {IS_ADMIN, IS_DENY_OOM, type Command} from '../command/command.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import type {KeyOwners, TagUser, TagUsers} from '../../../base/keys/key-owner.ts'
import type {Request} from '../../../resp/request.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {Databases} from './databases.ts'

const TAG_BUCKETS = Array.from({length: DATABASES_MAX}, (_, tag) => tagBucket(tag))
const TAG_COUNTS = new Uint8Array(BUCKET_COUNT)
for (const bucket of TAG_BUCKETS) TAG_COUNTS[bucket]!++

interface UsageEngine {
  readonly cluster: Cluster | null
  readonly host: {requestWork(): void}
  readonly keyspace: Keyspace
  readonly databases: Databases
}

export class TagUsage {
  /** By bucket, the number of its tags that this kind of client has not used. */
  readonly unused = {databases: new Uint8Array(BUCKET_COUNT), cluster: new Uint8Array(BUCKET_COUNT)}
  readonly #engine: UsageEngine
  #agreed = NO_TAG_USERS
  /** What this node has seen, and the catalog lacks. */
  #unshared = NO_TAG_USERS
  #known = NO_TAG_USERS
  #proposedAt = Number.NEGATIVE_INFINITY

  constructor(engine: UsageEngine) {
    this.#engine = engine
    this.#update()
  }

  get owners(): KeyOwners {
    const {cluster, databases} = this.#engine
    const count = cluster === null ? databases.count : selectableDatabases(cluster.map, databases.count)
    return {databaseTags: databases.tags, spread: databases.spread, databases: count, tagUsers: this.#known}
  }

  /** Call this before a command runs, if its bucket is `unused`. `index` is the selected database, or NO_DATABASE. */
  noteCommand(index: number, command: Command, request: Request): void {
    const {databases, keyspace} = this.#engine
    const addsKeys = (command.bits & IS_DENY_OOM) !== 0
    if (index !== NO_DATABASE) {
      const {tag, isSpread} = databases.of(index)
      if (!isSpread && (addsKeys || (command.firstKey !== 0 && keyspace.tags.keys[tag]! > 0)))
        this.note('databases', tag)
      return
    }
    // kv's tools write the keys of databases through the cluster port too.
    if (!addsKeys || (command.bits & IS_ADMIN) !== 0) return
    const {argc, buf, off, len} = request
    const last = Math.min(command.lastKeyOf(request), argc - 1)
    for (let i = command.firstKeyOf(request); i > 0 && i <= last; i = command.nextKey(i, last))
      this.note('cluster', tagOf(buf, off[i]!, len[i]!))
  }

  /** Notes that this kind of client is about to use the tag. For `cluster`, this node must be the tag's master. */
  note(user: TagUser, tag: number): void {
    if (tag === NO_TAG || tag >= DATABASES_MAX || this.#known[user].includes(tag)) return
    // A write by its stored name does not take a database away from its clients.
    const isShared =
      user === 'cluster' && this.#engine.keyspace.tags.keys[tag]! > 0 && ownerOfKeys(this.owners, tag) === tag
    this.add({[user]: [tag], ...(isShared && {databases: [tag]})})
  }

  /** Adds a record as it is, such as that of loaded data. */
  add(users: Partial<TagUsers>): void {
    if (withTagUsers(this.#known, users) === this.#known) return
    this.#unshared = withTagUsers(this.#unshared, users)
    this.#update()
    this.#engine.host.requestWork()
  }

  /** Called with the catalog's record whenever the cluster map changes. */
  follow(agreed: TagUsers): void {
    if (agreed === this.#agreed) return
    const lacking = (user: TagUser): number[] => this.#unshared[user].filter((tag) => !agreed[user].includes(tag))
    this.#agreed = agreed
    this.#unshared = withTagUsers(NO_TAG_USERS, {databases: lacking('databases'), cluster: lacking('cluster')})
    this.#proposedAt = Number.NEGATIVE_INFINITY
    this.#update()
  }

  /** Proposes what the catalog lacks. Must not be called during a command. */
  share(): void {
    const {cluster} = this.#engine
    if (this.#unshared === NO_TAG_USERS || !cluster?.isAdmitted || cluster.map.level < LEVEL_10) return
    if (cluster.now - this.#proposedAt < PROPOSAL_RETRY_MS) return
    this.#proposedAt = cluster.now
    cluster.propose({type: 'tag-users', added: this.#unshared})
  }

  #update(): void {
    this.#known = withTagUsers(this.#agreed, this.#unshared)
    for (const user of ['databases', 'cluster'] as const) {
      const unused = this.unused[user]
      unused.set(TAG_COUNTS)
      for (const tag of this.#known[user]) unused[TAG_BUCKETS[tag]!]!--
    }
  }
}
