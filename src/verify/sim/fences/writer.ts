/**
 * A client that writes to one database through both ports, and checks each reply. It is the only writer of its keys and
 * has one operation under way, so it needs no history. An operation raises a counter, which shows a lost or repeated
 * write. Most also take a lock and a hash field that have just expired, and read them back.
 */
import {tagPrefix} from '../../../base/database-tag.ts'
import {isLive} from '../../../base/spread.ts'
import {NO_DATABASE} from '../../../core/execution/command/database-indexes.ts'
import {bucketOf} from '../../workload/databases.ts'
import {parseReplies} from '../sim-client.ts'
import {SimSocket} from '../standalone/sim-socket.ts'
import {anyOf, mastersOf, sendTo} from './requests.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Reply, Request} from '../../workload/types.ts'
import type {SimCluster} from '../sim-cluster.ts'
import type {StandaloneNode} from '../standalone/standalone-node.ts'

const LIFE_MS = '20'
/** Runs the commands in ARGV, each of which is a line of words. */
const SCRIPT = `local replies = {}
for i, line in ipairs(ARGV) do
  local words = {}
  for word in line:gmatch('%S+') do words[#words + 1] = word end
  replies[i] = redis.call(unpack(words))
end
return replies`

/** `replies` is null if the outcome is unknown, and empty if nothing was sent. */
type Then = (replies: readonly Reply[] | null) => void

export class Writer {
  /** NO_DATABASE for a writer that uses only the cluster port, with keys that have no prefix. */
  readonly database: number
  readonly names: readonly [counter: string, lock: string, hash: string]
  /** When the writer's last successful operation began, in virtual ms. */
  succeededAt = Number.NEGATIVE_INFINITY
  readonly #sim: SimCluster
  readonly #random: Prng
  /** The bounds of the counter. */
  #least = 0
  #most = 0

  /** `hashTag` decides the bucket of its keys while they have no prefix. */
  constructor(sim: SimCluster, random: Prng, database: number, hashTag: string) {
    this.#sim = sim
    this.#random = random
    this.database = database
    const suffix = `:${database}${hashTag}`
    this.names = [`count${suffix}`, `lock${suffix}`, `hash${suffix}`]
  }

  /** Does one operation, and calls `done` with the text of its error, if it has one. */
  write(done: (error?: string) => void): void {
    const beganAt = this.#sim.schedule.now
    const value = String(beganAt)
    const then: Then = (replies) => {
      const error = replies?.find((reply) => reply instanceof Error)
      if (replies === null) this.#most++
      else if (replies.length > 0 && !error) {
        this.#check([replies.at(-1)!].flat(), value)
        this.succeededAt = beganAt
      }
      done(error?.message)
    }
    if (this.database === NO_DATABASE || this.#random.below(2) === 0) this.#useClusterPort(value, then)
    else this.#useStandalonePort(value, then)
  }

  #useStandalonePort(value: string, then: Then): void {
    const sim = this.#sim
    const node = anyOf(
      this.#random,
      sim.running().filter(({isOpen}) => isOpen),
    )
    if (!node) return then([])
    const owner = {schedule: sim.schedule, waiting: new Set<SimSocket>(), violated: sim.violated.bind(sim)}
    const socket = new SimSocket(owner, node as StandaloneNode, this.database)
    socket.ask(this.#requests('', value, false), (outcome) => then(outcome === 'unknown' ? null : socket.replies))
    socket.retire()
  }

  /** During a conversion, the writer uses both the old and the new names. Either write must be refused or kept. */
  #useClusterPort(value: string, then: Then): void {
    const sim = this.#sim
    const next = anyOf(this.#random, mastersOf(sim, bucketOf(this.names[0])))
    const spread = next?.engine.databases.spread
    const usesNewName = spread?.tag === this.database && (isLive(spread) || this.#random.below(4) === 0)
    const prefix = usesNewName || this.database === NO_DATABASE ? '' : tagPrefix(this.database)
    const node = prefix === '' ? next : anyOf(this.#random, mastersOf(sim, bucketOf(prefix)))
    if (!node) return then([])
    sendTo(sim, node, this.#requests(prefix, value, true), (replies) => {
      const {tag, phase} = node.engine.databases.spread ?? {}
      // After the conversion an old name is another key, and the request may have run before or after that.
      const isAmbiguous = prefix !== '' && tag === this.database && phase === 'done'
      then(replies === null || isAmbiguous ? null : parseReplies(replies))
    })
  }

  #requests(prefix: string, value: string, mayHideKeys: boolean): Request[] {
    const [counter, lock, hash] = this.names.map((name) => prefix + name) as [string, string, string]
    const commands = [
      ['INCR', counter],
      ['SET', lock, value, 'NX', 'PX', LIFE_MS],
      ['GET', lock],
      ['HSETNX', hash, 'field', value],
      ['HGET', hash, 'field'],
      ['HPEXPIRE', hash, LIFE_MS, 'FIELDS', '1', 'field'],
    ]
    const way = this.#random.below(4)
    if (way === 0) return commands.slice(0, 1)
    if (way === 1) return [['MULTI'], ...commands, ['EXEC']]
    const keys = way === 2 && mayHideKeys ? ['0'] : ['1', counter]
    return [['EVAL', SCRIPT, ...keys, ...commands.map((words) => words.join(' '))]]
  }

  #check([count, locked, lock, added, field]: readonly Reply[], value: string): void {
    const sim = this.#sim
    const [least, most] = [this.#least + 1, ++this.#most]
    this.#least = Number(count)
    if (!(this.#least >= least && this.#least <= most))
      sim.violated(`${this.names[0]} is ${String(count)} after ${least} to ${most} increments`)
    if (lock === null || (locked === 'OK') !== (lock === value))
      sim.violated(`${this.names[1]} is ${String(lock)} after SET NX gave ${String(locked)}`)
    if (field === null || (added === 1) !== (field === value))
      sim.violated(`${this.names[2]} has ${String(field)} after HSETNX gave ${String(added)}`)
  }
}
