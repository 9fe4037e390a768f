/**
 * The rule of --bootstrap-expect, with every order of questions, answers, crashes and wiped disks that chance finds.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {Prng} from '../../../../src/base/prng.ts'
import {BootstrapRule, type Sighting} from '../../../../src/core/cluster/membership/bootstrap-rule.ts'
import {rounds} from '../../../support/scale.ts'

/** `cluster` is on its disk. `asked` has the answers of the round under way, by machine. */
interface Machine {
  rule: BootstrapRule | null
  cluster: number | null
  asked: Map<number, Sighting<number>>
}

class World {
  readonly machines: Machine[]
  readonly #random: Prng
  #processes = 0
  #clusters = 0

  constructor(seed: number, count: number) {
    this.#random = new Prng(seed)
    this.machines = Array.from({length: count}, () => ({rule: null, cluster: null, asked: new Map()}))
  }

  get clusters(): Set<number> {
    return new Set(this.machines.flatMap(({cluster}) => cluster ?? []))
  }

  /** One machine starts, crashes, gets one answer, or ends its round. */
  step(crashesInHundred: number): void {
    const {machines} = this
    const machine = machines[this.#random.below(machines.length)]!
    const missing = [...machines.keys()].filter((index) => !machine.asked.has(index))
    if (this.#random.below(100) < crashesInHundred) {
      Object.assign(machine, {rule: null, asked: new Map()}, this.#random.below(2) === 0 && {cluster: null})
    } else if (!machine.rule) {
      const process = `${this.#random.below(1000)}-${this.#processes++}`
      machine.rule = new BootstrapRule({process, expects: machines.length, canCreate: true})
    } else if (machine.cluster !== null) return
    else if (missing.length > 0) {
      const index = missing[this.#random.below(missing.length)]!
      const {rule, cluster} = machines[index]!
      machine.asked.set(
        index,
        !rule ? {problem: 'is down'} : cluster === null ? {waiter: rule.self} : {member: cluster},
      )
    } else this.#decide(machine)
  }

  #decide(machine: Machine): void {
    const decision = machine.rule!.decide([...machine.asked.values()])
    machine.asked = new Map()
    if (decision.action === 'create') machine.cluster = this.#clusters++
    // A join fails if the cluster is gone by now.
    if (decision.action === 'join' && this.clusters.has(decision.member)) machine.cluster = decision.member
  }
}

test.each([2, 3, 5])('%i nodes never have two clusters, and end up in one', (count) => {
  for (let seed = 1; seed <= rounds(60, 1_000); seed++) {
    const world = new World(seed, count)
    for (let step = 0; step < 300; step++) {
      world.step(1 + (seed % 12))
      if (world.clusters.size > 1) throw new Error(`seed ${seed}: two clusters after step ${step}`)
    }
    const isDone = (): boolean => world.machines.every(({cluster}) => cluster !== null)
    for (let step = 0; step < 2_000 && !isDone(); step++) world.step(0)
    expect([seed, isDone(), world.clusters.size]).toEqual([seed, true, 1])
  }
})

function secondRound(...selves: {expects: number; canCreate: boolean}[]): unknown {
  const rules = selves.map((self, i) => new BootstrapRule({process: `p${i}`, ...self}))
  const round = (): unknown[] => rules.map((rule) => rule.decide(rules.map(({self}) => ({waiter: self}))))
  round()
  return round()
}

test('nodes that expect different numbers wait, and say so', () => {
  expect(secondRound({expects: 2, canCreate: true}, {expects: 3, canCreate: true})).toEqual([
    {action: 'wait', reason: 'another node has --bootstrap-expect 3, and this one has 2'},
    {action: 'wait', reason: 'found 2 of 3 nodes'},
  ])
})

test('a node that only votes counts, but leaves the creation to another', () => {
  expect(secondRound({expects: 2, canCreate: false}, {expects: 2, canCreate: true})).toMatchObject([
    {action: 'wait'},
    {action: 'create'},
  ])
})

test('a silent address keeps even enough nodes waiting', () => {
  const rule = new BootstrapRule({process: 'p', expects: 1, canCreate: true})
  expect(rule.decide([{problem: 'b:1: no answer'}])).toEqual({
    action: 'wait',
    reason: 'found 1 of 1 nodes; b:1: no answer',
  })
  expect(rule.decide([{waiter: rule.self}])).toEqual({action: 'create'})
})
