/**
 * Pre-encoded requests. Each operation is encoded once, and a request is a copy of that template with its key's digits
 * overwritten. That costs a copy of a few hundred bytes per request, and no object.
 */
import {OPERATIONS, type BenchScript, type OperationName, type Share} from './mix.ts'
import {encodeRequest, type Argument} from '../../resp/request-encoder.ts'

/** Digits of a key's number; every key is equally long. */
const KEY_DIGITS = 10
const ZERO = 0x30

export interface KeySpace {
  readonly prefix: string
  /** Elements: strings, fields or counters. */
  readonly size: number
  /** The script that the `script` operation runs. */
  readonly script?: BenchScript
}

/** The name of the key that holds an element. */
export function keyName(space: KeySpace, operation: OperationName, element: number): string {
  const {family, elementsPerKey} = OPERATIONS[operation]
  const digits = String(Math.floor(element / elementsPerKey)).padStart(KEY_DIGITS, '0')
  return `${space.prefix}${family}:${digits}`
}

/** The arguments of one request. */
export function requestArgs(
  space: KeySpace,
  name: OperationName,
  element: number,
  value: Uint8Array,
): {readonly key: string; readonly args: Argument[]} {
  const {args, elementsPerKey} = OPERATIONS[name]
  const key = keyName(space, name, element)
  return {key, args: args(key, `f${element % elementsPerKey}`, value, space.script)}
}

/** One operation, encoded, with the places to write over. */
class Template {
  readonly bytes: Buffer
  readonly #keyAt: number
  readonly #fieldAt: number
  readonly #elementsPerKey: number

  constructor(space: KeySpace, name: OperationName, value: Uint8Array) {
    const {elementsPerKey} = OPERATIONS[name]
    const {key, args} = requestArgs(space, name, 0, value)
    this.bytes = encodeRequest(args)
    this.#keyAt = this.bytes.indexOf(key) + key.length - KEY_DIGITS
    const field = elementsPerKey === 1 ? -1 : this.bytes.indexOf('\r\nf0\r\n')
    this.#fieldAt = field >= 0 ? field + 3 : -1
    this.#elementsPerKey = elementsPerKey
  }

  /** Writes the request for an element; returns where it ends. */
  write(out: Buffer, at: number, element: number): number {
    out.set(this.bytes, at)
    let key = Math.floor(element / this.#elementsPerKey)
    if (this.#fieldAt >= 0) out[at + this.#fieldAt] = ZERO + (element - key * this.#elementsPerKey)
    for (let digit = at + this.#keyAt + KEY_DIGITS - 1; key > 0; digit--) {
      const rest = Math.floor(key / 10)
      out[digit] = ZERO + (key - rest * 10)
      key = rest
    }
    return at + this.bytes.length
  }
}

/** Where a client takes its requests from. `write` is called once per request, in sending order. */
export interface RequestSource {
  /** Largest request, bytes. */
  readonly bytesMax: number
  /** Index of the operation that `write` wrote last, and its element. */
  readonly operation: number
  readonly element: number
  /** The number of requests left, or Infinity. */
  readonly remaining: number
  write(out: Buffer, at: number): number
}

/** Elements that one master holds, for each operation of a mix; undefined = all of them. */
export type ElementChoice = readonly (Uint32Array | undefined)[]

/** A mix over random elements, for ever. */
export class MixSource implements RequestSource {
  readonly bytesMax: number
  readonly remaining = Infinity
  operation = 0
  element = 0
  /** May change at any time: buckets move. */
  choice: ElementChoice
  readonly #templates: readonly Template[]
  /** The cumulative weights, up to and including each operation. */
  readonly #bounds: readonly number[]
  readonly #size: number

  constructor(mix: readonly Share[], space: KeySpace, value: Uint8Array, choice: ElementChoice) {
    this.#templates = mix.map(({name}) => new Template(space, name, value))
    let sum = 0
    this.#bounds = mix.map(({weight}) => (sum += weight))
    this.choice = choice
    this.#size = space.size
    this.bytesMax = Math.max(...this.#templates.map((template) => template.bytes.length))
  }

  write(out: Buffer, at: number): number {
    const draw = Math.random() * this.#bounds.at(-1)!
    let operation = 0
    while (draw >= this.#bounds[operation]!) operation++
    this.operation = operation
    const elements = this.choice[operation]
    this.element = elements
      ? elements[Math.floor(Math.random() * elements.length)]!
      : Math.floor(Math.random() * this.#size)
    return this.#templates[operation]!.write(out, at, this.element)
  }
}

/** Loads the data: runs one operation over a master's elements first, first + step, and so on. */
export class LoadSource implements RequestSource {
  readonly bytesMax: number
  readonly operation = 0
  element = 0
  remaining: number
  readonly #template: Template
  readonly #elements: Uint32Array | undefined
  readonly #step: number
  #next: number

  constructor(
    name: OperationName,
    space: KeySpace,
    value: Uint8Array,
    part: {elements: Uint32Array | undefined; first: number; step: number},
  ) {
    this.#template = new Template(space, name, value)
    this.#elements = part.elements
    this.#next = part.first
    this.#step = part.step
    const size = part.elements?.length ?? space.size
    this.remaining = Math.max(0, Math.ceil((size - part.first) / part.step))
    this.bytesMax = this.#template.bytes.length
  }

  write(out: Buffer, at: number): number {
    this.remaining--
    const place = this.#next
    this.#next += this.#step
    this.element = this.#elements ? this.#elements[place]! : place
    return this.#template.write(out, at, this.element)
  }
}

/** A value of printable bytes, the same for every write of a run. */
export function makeValue(size: number): Buffer {
  const value = Buffer.allocUnsafe(size)
  for (let at = 0; at < size; at++) value[at] = 0x61 + Math.floor(Math.random() * 26)
  return value
}
