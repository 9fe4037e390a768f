/**
 * Decides what a key's name means when the user has named a cluster port and no database.
 *
 * If database 0 is ordinary, `foo` can be two keys: that of database 0, which an application wrote through a standalone
 * port, and the *untagged* key that a cluster client wrote. The first of these rules that applies decides:
 *
 *   1. The key exists on the cluster port: that key.
 *   2. It exists in database 0: that key.
 *   3. The name begins with a database's tag, or the cluster has any untagged key: a new key of the cluster port.
 *   4. A new key of database 0.
 *
 * Nearly every cluster has only one kind of keys. A census of the masters shows that, and then no key is looked up.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {NO_TAG, tagOf} from '../../../base/database-tag.ts'
import {spreadDatabase} from '../../../base/spread.ts'
import {ReplyError} from '../../../client/errors.ts'
import {isError} from '../../../client/protocol/reply.ts'
import {DATABASES_DEFAULT} from '../../../constants.ts'
import {KvError} from '../../../errors.ts'
import {quoteBytes} from '../../../resp/quote.ts'
import {parseLayout, type PortKind, type Ports} from './ports.ts'
import {requestOf} from './request.ts'
import type {LayoutMember, LayoutShare} from '../../../protocol/layout.ts'

/** A script does not take a census for every line. */
const CENSUS_FRESH_MS = 100
/** The census does not wait longer for a master. Keys are then looked up one by one. */
const CENSUS_PATIENCE_MS = 1_500

/** The keys that names without a tag refer to: those of database 0, of the cluster port, or of both. */
export type Reach = PortKind | 'both'

export interface Census {
  readonly reach: Reach
  /** False if a master was silent, and so may have keys that `reach` does not include. */
  readonly isComplete: boolean
  readonly untaggedKeys: number
  readonly zeroKeys: number
}

export interface Place {
  readonly kind: PortKind
  /** The key does not exist, so it may as well be created on the other kind of port. */
  readonly isNew?: boolean
}

const ONLY_CLUSTER: Census = {reach: 'cluster', isComplete: true, untaggedKeys: 0, zeroKeys: 0}
const ONLY_ZERO: Census = {...ONLY_CLUSTER, reach: 'standalone'}

export class KeyFinder {
  readonly #ports: Ports
  readonly #note: (text: string) => void
  readonly #noted = new Set<string>()
  #census: Census | undefined
  #takenMs = -Infinity
  /** Stays true, so that a script that deletes the last untagged key does not continue in database 0. */
  #hasSeenUntagged = false

  constructor(ports: Ports, note: (text: string) => void) {
    this.#ports = ports
    this.#note = note
  }

  /** As of the last census. */
  get reach(): Reach | undefined {
    return this.#census?.reach
  }

  /** Errors: E_REPLY if the node has not joined its cluster; those of `Ports.readLayout`. */
  async census(): Promise<Census> {
    if (this.#census && performance.now() - this.#takenMs < CENSUS_FRESH_MS) return this.#census
    this.#census = await this.#takeCensus()
    this.#takenMs = performance.now()
    return this.#census
  }

  /** The next census starts from scratch. */
  forget(): void {
    this.#hasSeenUntagged = false
    this.#takenMs = -Infinity
  }

  /** True if the name begins with the tag of an ordinary database. */
  isTagged(name: Buffer): boolean {
    const tag = tagOf(name, 0, name.length)
    const {share, spread} = this.#ports.layout ?? {}
    const isOfSpread = spread?.phase === 'done' && tag === spread.tag
    return tag !== NO_TAG && !isOfSpread && tag < (share?.databases ?? spread?.databases ?? DATABASES_DEFAULT)
  }

  /** Errors: those of a request, if a key that decides the place cannot be looked up. */
  async placesOf(keys: readonly Buffer[]): Promise<Place[]> {
    const census = await this.census()
    return Promise.all(keys.map((key) => this.#placeOf(key, this.isTagged(key), ['EXISTS', key], census)))
  }

  /** The same rules for the name of a search index. */
  async placeOfIndex(name: Buffer): Promise<Place> {
    const census = await this.census()
    // Database 0 may have an index without having keys.
    return this.#placeOf(name, false, ['FT.INFO', name], {...census, zeroKeys: census.reach === 'both' ? 1 : 0})
  }

  /** Prints each text only once. */
  #noteOnce(text: string): void {
    if (this.#noted.size === this.#noted.add(text).size) return
    this.#note(text)
  }

  async #placeOf(name: Buffer, isTagged: boolean, probe: readonly (string | Buffer)[], census: Census): Promise<Place> {
    const {reach, isComplete, zeroKeys} = census
    const kind = isTagged || reach !== 'standalone' ? 'cluster' : 'standalone'
    if (isComplete && (kind === 'standalone' || zeroKeys === 0)) return {kind}
    const [onCluster, inZero] = await Promise.all([this.#has('cluster', probe), this.#has('standalone', probe)])
    if (onCluster === true && inZero === true) {
      const text = `Both the cluster port and database 0 have ${quoteBytes(name)}. This is that of the cluster port.`
      this.#note(`${text} For the other one, add --db 0 or type select 0.`)
    }
    if (onCluster === true) return {kind: 'cluster'}
    if (onCluster !== false && kind === 'cluster') throw onCluster
    if (inZero === true) return {kind: 'standalone'}
    if (inZero !== false) throw inZero
    return {kind, isNew: !isTagged}
  }

  /** A user who may not ask gets false, and so the place of a new key. */
  async #has(kind: PortKind, probe: readonly (string | Buffer)[]): Promise<boolean | KvError> {
    const port = (await this.#ports.of(kind))!
    try {
      const {reply} = await port.sendAside(requestOf(probe, true))
      if (!isError(reply)) return reply !== 0
      return /^(CLUSTERDOWN|TRYAGAIN|LOADING|BUSY) /.test(reply.text) ? new ReplyError(reply.text) : false
    } catch (error) {
      if (error instanceof KvError) return error
      throw error
    }
  }

  async #takeCensus(): Promise<Census> {
    const ports = this.#ports
    const layout = await ports.readLayout()
    // The node may join a moment later, and would then take a key of database 0 for one of the cluster port.
    if (layout?.members.length === 0) throw new ReplyError('LOADING This node has not joined its cluster yet')
    if (!layout?.members.some(({standalonePort}) => standalonePort)) return ONLY_CLUSTER
    if (spreadDatabase(layout) === 0) return (await ports.of('standalone')) ? ONLY_ZERO : ONLY_CLUSTER
    const masters = layout.members.filter(({masters: count}) => count > 0)
    const answers = await Promise.all(
      masters.map(async (member) => (member.id === layout.self ? layout.share : this.#shareOf(member))),
    )
    // A node of kv 0.9 cannot tell, so names keep the meaning that they had there.
    if (answers.includes(undefined)) return ONLY_CLUSTER
    const shares = answers.filter((share) => typeof share === 'object')
    const sum = (name: 'untaggedKeys' | 'zeroKeys'): number => shares.reduce((all, share) => all + share[name], 0)
    const counts = {untaggedKeys: sum('untaggedKeys'), zeroKeys: sum('zeroKeys')}
    this.#hasSeenUntagged ||= counts.untaggedKeys > 0 || shares.some(({hasUntaggedIndex}) => hasUntaggedIndex)
    if (await ports.of('standalone'))
      return {...counts, reach: this.#hasSeenUntagged ? 'both' : 'standalone', isComplete: !answers.includes('silent')}
    if (counts.zeroKeys > 0) {
      const text = 'No standalone port can be reached from here, so the keys of database 0 have their stored names.'
      this.#noteOnce(`${text} Name a standalone port or a proxy with --node, or add --cluster-keys.`)
    }
    return ONLY_CLUSTER
  }

  /** Undefined if the node does not know KVLAYOUT. */
  async #shareOf(member: LayoutMember): Promise<LayoutShare | 'silent' | undefined> {
    if (member.isDown) return 'silent'
    const ports = this.#ports
    const asked = ports.given.sendTo(ports.addressOf(member, 'cluster')!, ['KVLAYOUT']).then(
      ({reply}) => {
        const layout = parseLayout(reply)
        if (layout) return layout.self === member.id ? layout.share : 'silent'
        return isError(reply) && reply.text.startsWith('ERR unknown command') ? undefined : 'silent'
      },
      () => 'silent' as const,
    )
    return Promise.race([asked, sleep(CENSUS_PATIENCE_MS, 'silent' as const, {ref: false})])
  }
}
