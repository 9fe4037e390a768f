/**
 * The keys that BLESS protects from eviction. They are kept by name, because a node has no bit left, and so a new value
 * leaves the protection alone. The records BLESS and UNBLESS change it, and DELETE and CLEAR end it.
 */
import {latin1} from '../../../base/latin1.ts'
import {keyLength, keyOffset, pageBytes} from './node.ts'
import type {Change} from '../../../record/change.ts'
import type {Memory} from './memory.ts'

export class BlessedKeys {
  readonly #memory: Memory
  readonly #names = new Map<number, Set<string>>()

  constructor(memory: Memory) {
    this.#memory = memory
  }

  get isEmpty(): boolean {
    return this.#names.size === 0
  }

  countIn(bucket: number): number {
    return this.#names.get(bucket)?.size ?? 0
  }

  has(bucket: number, node: number): boolean {
    const memory = this.#memory
    const names = this.isEmpty ? undefined : this.#names.get(bucket)
    return names?.has(latin1(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))) ?? false
  }

  hasKeyOf({bucket, key, keyOff, keyLen}: Change): boolean {
    return !this.isEmpty && (this.#names.get(bucket)?.has(latin1(key, keyOff, keyLen)) ?? false)
  }

  set({bucket, key, keyOff, keyLen}: Change, isBlessed: boolean): void {
    if (isBlessed) return void this.#names.getOrInsertComputed(bucket, () => new Set()).add(latin1(key, keyOff, keyLen))
    const names = this.isEmpty ? undefined : this.#names.get(bucket)
    if (names?.delete(latin1(key, keyOff, keyLen)) && names.size === 0) this.#names.delete(bucket)
  }

  clear(bucket: number): void {
    this.#names.delete(bucket)
  }
}
