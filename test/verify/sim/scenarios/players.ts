/** The nodes and buckets of a scenario about a transaction over several buckets. */
import {SETTLE_MS, type Lines} from './route.ts'
import {open, SPREAD, type Cast} from './spread.scenario.ts'
import {SERVED_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'
import type {SimLink} from '../../../../src/verify/sim/standalone/sim-link.ts'
import type {Reply} from '../../../../src/verify/workload/types.ts'

export const TRANSFER = ['MULTI', 'INCR a', 'INCR c', 'EXEC']

/** The transaction's home is the bucket of `a`. The other branch is on the master of `c`. */
export class Players {
  readonly cast: Cast
  readonly home: number
  readonly other: number
  readonly entry: number
  readonly #stage: Stage

  constructor(stage: Stage, cast: Cast) {
    this.#stage = stage
    this.cast = cast
    this.home = cast.route.master
    this.other = stage.nodeOf(stage.map.master[cast.bucketOf('c')]!)
    this.entry = cast.route.entry
  }

  static *open(stage: Stage): Generator<Step, Players, void> {
    const cast = yield* open(stage, 'atomic')
    yield stage.wait(3 * SETTLE_MS)
    return new Players(stage, cast)
  }

  named(lines: Lines): Lines {
    return lines.map((line) => this.cast.named(typeof line === 'string' ? line.split(' ') : line))
  }

  replicaOf(letter: 'a' | 'c'): number {
    return this.#stage.nodeOf(this.#stage.map.copies(this.cast.bucketOf(letter))[1]!)
  }

  isPrepared(node: number): boolean {
    return this.#stage.node(node).engine.keyspace.intents.prepared.has(this.cast.bucketOf('c'))
  }

  hasDecided(node: number): boolean {
    return this.#stage.node(node).engine.keyspace.intents.decisions.has(this.cast.bucketOf('a'))
  }

  /** The entry node's end of its tunnel to this node. */
  linkTo(node: number): SimLink {
    return [...this.cast.route.node(this.entry).links].find(({expectedId}) => expectedId === this.#stage.node(node).id)!
  }

  /** The records of the master of this key no longer reach its replica. */
  cutReplica(master: number, letter: 'a' | 'c'): void {
    const stage = this.#stage
    stage
      .node(master)
      .cluster.links.connectedTo(stage.node(this.replicaOf(letter)).id)!
      .disconnected()
  }

  *read(...values: Reply[]): Script {
    const stage = this.#stage
    const reader = stage.sim.ids.findIndex((_, i) => !stage.node(i).isDead && !stage.node(i).isPaused)
    yield* this.cast.route.connect(reader).call(this.cast.named(['MGET a c'])[0]!, values)
  }
}

/** Nothing of a transaction stays in a cluster that is at rest. */
export function leftOver(stage: Stage): Script {
  const isClear = (): boolean =>
    stage.sim.running().every(({engine: {keyspace, commits, parking}}) => {
      const {prepared, decisions} = keyspace.intents
      return prepared.size + decisions.size + commits.branches.size + parking.holders.length === 0
    })
  return (function* (): Script {
    stage.restore()
    yield stage.must('no bucket is held, prepared or keeps a decision', isClear, 4 * SERVED_MS)
  })()
}

export const scenario = (name: string, script: Scenario['script'], more = {}): Scenario => ({
  name,
  options: {...SPREAD, ...more},
  script,
})
