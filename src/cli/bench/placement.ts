/**
 * Decides which master each client talks to, and which elements it requests. It is a pure function of the cluster map.
 * When buckets move or nodes change, the clients follow, and as few as possible change their connection.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {keyBucket} from '../../base/crc16.ts'
import type {SlotMap} from '../../client/routing/slot-map.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {OPERATIONS, type OperationName} from './mix.ts'
import {keyName, type ElementChoice, type KeySpace} from './requests.ts'

export class Placement {
  readonly #space: KeySpace
  readonly #operations: readonly OperationName[]
  #map: SlotMap
  /** One index for each operation. Undefined while one master holds everything, so that buckets do not matter. */
  #indexes: readonly ElementIndex[] | undefined
  /** The master of each client. */
  readonly #homes: Address[]
  #choices = new Map<Address, ElementChoice>()

  /** Errors: E_USAGE if a master holds no key at all. */
  constructor(map: SlotMap, space: KeySpace, operations: readonly OperationName[], clientCount: number) {
    this.#map = map
    this.#space = space
    this.#operations = operations
    this.#homes = Array.from({length: clientCount}, (_, client) => map.masters[client % map.masters.length]!)
    this.#choose(map)
    if (this.#choices.size === map.masters.length) return
    throw new KvError('E_USAGE', 'There are too few keys for every master to hold one.', 'Ask for more with --keys.')
  }

  /** The client's master. The object stays the same until the client has to move. */
  homeOf(client: number): Address {
    return this.#homes[client]!
  }

  /** The elements that the client's master holds, for each operation. */
  choiceOf(client: number): ElementChoice {
    return this.#choices.get(this.#homes[client]!)!
  }

  /** How the clients of one master share its elements: this one has the `first` and every `step`-th after it. */
  partOf(client: number): {readonly first: number; readonly step: number} {
    const home = this.#homes[client]
    const isPeer = (other: Address): boolean => other === home
    return {first: this.#homes.slice(0, client).filter(isPeer).length, step: this.#homes.filter(isPeer).length}
  }

  /**
   * Adopts the newest cluster map, and returns true if it changed. Masters that hold none of the keys are left out. If
   * no master holds any, the map is ignored.
   */
  update(map: SlotMap): boolean {
    if (map === this.#map || !this.#choose(map)) return false
    this.#map = map
    const masters = [...this.#choices.keys()]
    const share = Math.ceil(this.#homes.length / masters.length)
    const clients = new Map(masters.map((master) => [master, 0]))
    const strays: number[] = []
    for (const [client, home] of this.#homes.entries()) {
      const count = clients.get(home) ?? share
      if (count < share) clients.set(home, count + 1)
      else strays.push(client)
    }
    for (const client of strays) {
      const [home, count] = [...clients].reduce((least, each) => (each[1] < least[1] ? each : least))
      clients.set(home, count + 1)
      this.#homes[client] = home
    }
    return true
  }

  /** Finds the elements that each master holds. Returns false if no master holds any. */
  #choose(map: SlotMap): boolean {
    if (map.masters.length > 1) {
      this.#indexes ??= this.#operations.map((name) => new ElementIndex(this.#space, name))
    }
    const lists = this.#indexes?.map((index) => index.listsBy(map))
    const choices = new Map<Address, ElementChoice>()
    for (const [index, master] of map.masters.entries()) {
      const choice = lists?.map((list) => list[index]!) ?? this.#operations.map(() => undefined)
      if (choice.every((elements) => elements?.length !== 0)) choices.set(this.#known(master), choice)
    }
    if (choices.size === 0) return false
    this.#choices = choices
    return true
  }

  /** The address object that clients have already, if this master is not new. */
  #known(master: Address): Address {
    const name = formatAddress(master)
    return this.#homes.find((home) => formatAddress(home) === name) ?? master
  }
}

/**
 * The elements of one operation, sorted by their keys' buckets, so that a master's elements are a few contiguous runs.
 */
class ElementIndex {
  readonly #elements: Uint32Array
  /** Where each bucket begins in `#elements`; one more for the end. */
  readonly #starts = new Uint32Array(BUCKET_COUNT + 1)

  constructor(space: KeySpace, name: OperationName) {
    const buckets = new Uint16Array(space.size)
    const {elementsPerKey} = OPERATIONS[name]
    for (let element = 0, bucket = 0; element < space.size; element++) {
      if (element % elementsPerKey === 0) {
        const key = Buffer.from(keyName(space, name, element))
        bucket = keyBucket(key, 0, key.length)
      }
      buckets[element] = bucket
      this.#starts[bucket + 1]!++
    }
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.#starts[bucket + 1]! += this.#starts[bucket]!
    const next = this.#starts.slice()
    this.#elements = new Uint32Array(space.size)
    for (let element = 0; element < space.size; element++) this.#elements[next[buckets[element]!]!++] = element
  }

  /** For each master of the map the elements whose keys it holds. */
  listsBy(map: SlotMap): readonly Uint32Array[] {
    const sizes = map.masters.map(() => 0)
    this.#eachOwned(map, (owner, start, end) => {
      sizes[owner]! += end - start
    })
    const lists = sizes.map((size) => new Uint32Array(size))
    const ends = map.masters.map(() => 0)
    this.#eachOwned(map, (owner, start, end) => {
      lists[owner]!.set(this.#elements.subarray(start, end), ends[owner])
      ends[owner]! += end - start
    })
    return lists
  }

  /** Calls `onStretch` for each run of buckets with one master, with the range of their elements. */
  #eachOwned(map: SlotMap, onStretch: (owner: number, start: number, end: number) => void): void {
    for (let first = 0; first < BUCKET_COUNT;) {
      const owner = map.ownerIndexOf(first)
      let end = first + 1
      while (end < BUCKET_COUNT && map.ownerIndexOf(end) === owner) end++
      if (owner >= 0) onStretch(owner, this.#starts[first]!, this.#starts[end]!)
      first = end
    }
  }
}
