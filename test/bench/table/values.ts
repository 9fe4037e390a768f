/**
 * Keys and values that resemble an application's. A run of one letter would compress to nothing, and flatter every
 * figure about disks.
 */
import {Prng} from '../../../src/base/prng.ts'

const NAMES = ['Amara', 'Bruno', 'Chen', 'Dalia', 'Emil', 'Farah', 'Goran', 'Hana', 'Ivo', 'Julia', 'Kofi', 'Lena']
const CITIES = ['Amsterdam', 'Buenos Aires', 'Cape Town', 'Melbourne', 'Montreal', 'Singapore', 'Stockholm']
const STATES = ['active', 'pending', 'shipped', 'cancelled', 'refunded']

export function keyOf(index: number): string {
  return `key:${String(index).padStart(8, '0')}`
}

/** Every instance gives the same sequence, so that all servers get the same data. */
export class Values {
  readonly #random = new Prng(1)

  #pick(words: readonly string[]): string {
    return words[this.#random.below(words.length)]!
  }

  token(length: number): string {
    let text = ''
    while (text.length < length) text += this.#random.next32().toString(16)
    return text.slice(0, length)
  }

  /** JSON records with random numbers and words, cut to this length. */
  json(length: number): string {
    let text = '['
    while (text.length < length) {
      const [id, cents] = [this.#random.below(1e6), this.#random.below(1e4)]
      text += `{"id":${id},"customer":"${this.#pick(NAMES)}","city":"${this.#pick(CITIES)}",`
      text += `"status":"${this.#pick(STATES)}","total":${cents / 100},"currency":"EUR"},`
    }
    return text.slice(0, length)
  }

  /** The names and values of a user's 8 fields, about 150 bytes in all. */
  userFields(): string[] {
    const [name, number] = [this.#pick(NAMES), this.#random.below(1e5)]
    return Object.entries({
      name: `${name} ${this.#pick(NAMES)}son`,
      email: `${name.toLowerCase()}${number}@example.com`,
      city: this.#pick(CITIES),
      status: this.#pick(STATES),
      created_at: new Date(1.7e12 + this.#random.below(1e8) * 1000).toISOString(),
      visits: `${this.#random.below(1000)}`,
      language: 'en-GB',
      session: this.token(16),
    }).flat()
  }
}
