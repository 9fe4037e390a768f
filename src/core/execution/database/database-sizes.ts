/**
 * Collects the sizes of all databases, for INFO. Each master is asked once per round, and all clients that arrive during a round share the next one, so many
 * clients cost few requests. A slow master is not asked again until it has answered. Its last answer is used meanwhile.
 */
import {SPREAD_TAG} from '../../../base/spread.ts'
import {takeCensus, type Census} from '../spread/census.ts'
import {FLAG_EXPIRES, expireAt, nodeFlags} from '../../storage/keyspace/node.ts'
import type {Field} from '../stats/info-field.ts'
import type {Database, Databases} from './databases.ts'
import type {DataPort, ClusterPort} from '../ports.ts'

/** INFO waits so long for the masters of databases; then it tells what they said last. */
const PATIENCE_MS = 300

type SizesEngine = DataPort & ClusterPort & {readonly databases: Databases}

export const SAMPLED_SLOTS = 8
/** In place of a master's slot. */
const ALL_MASTERS = -1

/** As DBSIZES would give it. It does not estimate the time to live. */
function spreadSize(census: Census | string): string {
  if (typeof census === 'string') return `-${census}`
  return `+${SPREAD_TAG}:${census.keys === 0 ? '' : `keys=${census.keys},expires=${census.expiring},avg_ttl=0`}`
}

/** Its line, without the name; empty if it has no keys. */
export function databaseSize({keyspace: keys, now}: DataPort, {tag, bucket}: Database): string {
  const {tags, dict, memory} = keys
  if (tags.keys[tag] === 0) return ''
  const lives: number[] = []
  const look = (node: number): void => {
    if ((nodeFlags(memory, node) & FLAG_EXPIRES) !== 0 && tags.of(node) === tag)
      lives.push(Math.max(0, expireAt(memory, node) - now))
  }
  const table = keys.table(bucket)
  for (let slot = 0; slot < Math.min(dict.slots(table), SAMPLED_SLOTS); slot++) dict.visit(table, slot, look)
  const averageMs = Math.round(lives.reduce((sum, ms) => sum + ms / lives.length, 0))
  return `keys=${tags.keys[tag]},expires=${tags.expiring[tag]},avg_ttl=${averageMs}`
}

export class DatabaseSizes {
  readonly #engine: SizesEngine
  /** By tag, as it was last known. */
  readonly #sizes = new Map<number, string>()
  /** Slots of the masters that owe an answer. */
  readonly #asked = new Set<number>()
  /** Who waits for this round (null: there is none), and for the next. */
  #round: (() => void)[] | null = null
  #next: (() => void)[] = []

  constructor(engine: SizesEngine) {
    this.#engine = engine
  }

  /** The lines of INFO keyspace. */
  fields(): Field[] {
    const {databases, roles} = this.#engine
    return databases.indexes.flatMap((index): Field[] => {
      const database = databases.of(index)
      if (roles.isServing(database.bucket)) this.#sizes.set(database.tag, databaseSize(this.#engine, database))
      const size = this.#sizes.get(database.tag)
      return size ? [[`db${index}`, size]] : []
    })
  }

  /** Calls `done` later, when the sizes are fresh or patience is over. False: there is no master to wait for, and it is not called. */
  refresh(done: () => void): boolean {
    if (this.#round === null) return this.#begin([done])
    this.#next.push(done)
    return true
  }

  #begin(round: (() => void)[]): boolean {
    const {cluster, databases, roles, waits} = this.#engine
    const {forwarding} = databases
    if (!cluster?.isInTouch || forwarding === null || roles.isPassing) return false
    let owed = 0
    for (const index of databases.indexes) {
      const {bucket, isSpread} = databases.of(index)
      const slot = isSpread ? ALL_MASTERS : cluster.map.master[bucket]!
      if (roles.isServing(bucket) || this.#asked.has(slot)) continue
      this.#asked.add(slot)
      owed++
      const take = (reply: string): void => {
        this.#asked.delete(slot)
        this.#note(reply)
        if (--owed === 0) this.#end(round)
      }
      if (isSpread) takeCensus(this.#engine, index, false, (census) => take(spreadSize(census)))
      else forwarding.ask(index, ['DBSIZES'], (reply) => take(reply.toString('latin1')))
    }
    if (owed === 0) return false
    this.#round = round
    const until = cluster.now + PATIENCE_MS
    waits.add(null, {
      look: () => {
        if (cluster.now > until) this.#end(round)
        return this.#round === round ? null : (): void => undefined
      },
    })
    return true
  }

  #note(reply: string): void {
    if (reply.startsWith('+'))
      for (const [, tag, size] of reply.matchAll(/(\d+):(\S*)/g)) this.#sizes.set(Number(tag), size!)
  }

  #end(round: readonly (() => void)[]): void {
    if (this.#round !== round) return
    const next = this.#next
    this.#round = null
    this.#next = []
    const hasNext = next.length > 0 && this.#begin(next)
    for (const done of hasNext ? round : [...round, ...next]) done()
  }
}
