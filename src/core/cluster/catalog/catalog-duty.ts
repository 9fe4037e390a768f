/**
 * A node's work for the catalog outside Raft. It writes the libraries, users, settings and database tags to its log,
 * and finds out when the other nodes have applied an entry. That is needed because a client may call a script on any
 * node right after loading it, and Raft only confirms a majority.
 */
import {LEVEL_10, LEVEL_OLDEST} from '../../../base/feature-level.ts'
import {NO_TAG_USERS} from '../../../base/keys/key-owner.ts'
import {HEARTBEAT_MS} from '../../../constants.ts'
import {encodeCatalog} from '../../../record/catalog.ts'
import {recordedConfig, selectableDatabases} from './recorded-config.ts'
import {MESSAGE_APPLIED, MESSAGE_AWAITED} from '../peer/message.ts'
import {NO_NODE} from '../map/layout.ts'
import {changesBetween, encodeUserChanges} from '../../../record/user-changes.ts'
import type {Journal} from '../replication/journal.ts'
import type {Recorder} from '../replication/recorder.ts'
import type {RecordedCatalog} from '../../../record/catalog.ts'
import type {Link} from '../peer/link.ts'
import type {ClusterMap} from '../map/cluster-map.ts'

const INDEX_BYTES = 8

interface CatalogOwner {
  map(): ClusterMap
  selfIndex(): number
  appliedIndex(): number
  now(): number
  linkOf(index: number): Link | null
  requestWork(): void
  readonly engine: {readonly databases: {readonly count: number}}
  readonly recorder: Recorder | null
  readonly journal: Journal | null
}

/** All of a catalog but its users. */
const restOf = (catalog: RecordedCatalog): string => JSON.stringify({...catalog, users: 0, version: 0})

export class CatalogDuty {
  readonly #c: CatalogOwner
  /** For each peer, the last Raft index that it is known to have applied. */
  readonly #applied = new WeakMap<Link, number>()
  /** For each peer that waits for this node, the Raft index that this node must apply before it answers. */
  readonly #awaited = new Map<Link, number>()
  #asked = {index: 0, at: 0}
  #logged: RecordedCatalog | null = null
  /** The revision of the cluster map at which `#hasDatabases` was determined. */
  #revision = -1
  #hasDatabases = false

  constructor(owner: CatalogOwner) {
    this.#c = owner
  }

  /**
   * True if every member that is up has applied the Raft log up to this index. Asks the members that have not confirmed
   * it.
   */
  isEverywhere(index: number): boolean {
    const c = this.#c
    const late = c
      .map()
      .members.flatMap((member) =>
        member && !member.isDown && member.index !== c.selfIndex() ? (c.linkOf(member.index) ?? []) : [],
      )
      .filter((link) => (this.#applied.get(link) ?? 0) < index)
    if (index > this.#asked.index || c.now() - this.#asked.at >= HEARTBEAT_MS) {
      this.#asked = {index: c.appliedIndex(), at: c.now()}
      for (const link of late) this.#say(link, MESSAGE_AWAITED)
    }
    return late.length === 0
  }

  receive(link: Link, type: number, body: Buffer): void {
    if (body.length !== INDEX_BYTES) return
    if (type === MESSAGE_AWAITED) this.#awaited.set(link, body.readDoubleLE())
    else {
      this.#applied.set(link, body.readDoubleLE())
      this.#c.requestWork()
    }
  }

  /** Logs a changed catalog, and answers the peers whose awaited index is applied. Called at the end of each turn. */
  flush(): void {
    this.#writeToLog()
    if (this.#awaited.size === 0) return
    for (const [link, index] of this.#awaited) {
      if (index > this.#c.appliedIndex()) continue
      this.#awaited.delete(link)
      this.#say(link, MESSAGE_APPLIED)
    }
  }

  #writeToLog(): void {
    if (this.#c.selfIndex() === NO_NODE) return
    const {recorder, journal} = this.#c
    const log = journal?.isOn && !journal.isBroken ? journal : recorder
    if (!log) return void (this.#logged = null)
    const map = this.#c.map()
    const {libraries, databaseTags, spread, users, indexes, tagUsers, version} = map.catalog
    // Until the map has reached a level that this kv serves, it may not have recorded the password.
    const needsPassword = map.level >= LEVEL_OLDEST ? map.wantsPassword : undefined
    const last = this.#logged
    if (this.#revision !== map.revision) this.#hasDatabases = selectableDatabases(map, 1) > 0
    this.#revision = map.revision
    const isSame =
      last?.version === version && last.needsPassword === needsPassword && last.config?.fsync === map.syncMode
    if (isSame && (last.tagUsers ?? NO_TAG_USERS) === tagUsers && (last.config.databases !== 0) === this.#hasDatabases)
      return
    const access = {...(users.length > 0 && {users}), ...(needsPassword !== undefined && {needsPassword})}
    this.#logged = {
      libraries,
      databaseTags,
      scripts: [],
      ...(spread && {spread}),
      ...access,
      ...(indexes.length > 0 && {indexes}),
      ...(tagUsers !== NO_TAG_USERS && {tagUsers}),
      version,
      config: recordedConfig(map, recorder ? undefined : this.#c.engine.databases.count),
    }
    const isOfUsers = last?.users && map.level >= LEVEL_10 && restOf(last) === restOf(this.#logged)
    const changes = isOfUsers ? changesBetween(last.users, users) : null
    log.note(
      changes && changes.added.length < users.length
        ? encodeUserChanges(changes, version)
        : encodeCatalog(this.#logged),
    )
  }

  #say(link: Link, type: number): void {
    const body = Buffer.allocUnsafe(INDEX_BYTES)
    body.writeDoubleLE(this.#c.appliedIndex())
    link.sendLoose(type, body)
  }
}
