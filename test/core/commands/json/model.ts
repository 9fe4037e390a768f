/** A document as JavaScript values, and random commands that change it. */
import type {Random} from '../../../support/random.ts'

export type Value = null | boolean | bigint | string | Value[] | Map<string, Value>

const NAMES = ['a', 'b', '2', '1', 'é', 'x "y"', 'a,]']
const SCALARS: Value[] = [
  null,
  true,
  false,
  0n,
  -7n,
  9007199254740993n,
  '',
  'Zürich 😀',
  '\\',
  '"}],\n\u0001',
  'long, '.repeat(9),
]

export function textOf(value: Value): string {
  if (Array.isArray(value)) return `[${value.map(textOf).join(',')}]`
  if (value instanceof Map)
    return `{${[...value].map(([name, member]) => `${textOf(name)}:${textOf(member)}`).join(',')}}`
  return typeof value === 'bigint' ? `${value}` : JSON.stringify(value)
}

export function randomValue(random: Random, depth: number): Value {
  if (depth === 0 || random.chance(0.2)) return random.pick(SCALARS)
  const children = Array.from({length: random.below(6)}, () => randomValue(random, depth - 1))
  return random.chance(0.5) ? children : new Map(children.map((child) => [random.pick(NAMES), child]))
}

interface Place {
  readonly value: Value
  readonly set: (value: Value) => unknown
  readonly remove: () => unknown
  /** The selector that leads from the parent to here. */
  readonly selector: string
}

function childrenOf(parent: Value): Place[] {
  if (Array.isArray(parent))
    return parent.map((value, i) => ({
      value,
      selector: `[${i}]`,
      set: (next) => (parent[i] = next),
      remove: () => parent.splice(i, 1),
    }))
  if (!(parent instanceof Map)) return []
  return [...parent].map(([name, value]) => ({
    value,
    selector: `[${textOf(name)}]`,
    set: (next) => parent.set(name, next),
    remove: () => parent.delete(name),
  }))
}

function merged(target: Value | undefined, patch: Value): Value {
  if (!(patch instanceof Map)) return patch
  const result = target instanceof Map ? target : new Map<string, Value>()
  for (const [name, value] of patch) {
    if (value === null) result.delete(name)
    else result.set(name, merged(result.get(name), value))
  }
  return result
}

function cleared(value: Value): Value {
  return Array.isArray(value) ? [] : value instanceof Map ? new Map() : typeof value === 'bigint' ? 0n : value
}

export class Model {
  /** The document is the only element. */
  readonly #holder: Value[] = [null]
  readonly #random: Random

  constructor(random: Random) {
    this.#random = random
  }

  get text(): string {
    return textOf(this.#holder[0]!)
  }

  /** A random path, and the places that it matches. */
  select(): [path: string, places: Place[]] {
    let [path, places] = ['$', childrenOf(this.#holder)]
    for (let left = this.#random.pick([0, 1, 1, 2, 2, 2, 3, 3, 3, 4]); left > 0; left--) {
      const children = places.flatMap(({value}) => childrenOf(value))
      if (children.length === 0) break
      const chosen = this.#random.chance(0.3) ? '[*]' : this.#random.pick(children).selector
      path += chosen
      places = children.filter(({selector}) => chosen === '[*]' || selector === chosen)
    }
    return [path, places]
  }

  /** Changes the document, and returns the request that does the same to this key. */
  change(key: string): string[] {
    if (this.text.length < 30 || this.text.length > 8000)
      return ['JSON.SET', key, '$', textOf((this.#holder[0] = randomValue(this.#random, 4)))]
    if (this.#random.chance(0.1)) return ['JSON.MSET', ...[1, 2, 3].flatMap(() => [key, ...this.#edit('SET').slice(1)])]
    const [name, ...args] = this.#edit()
    return [`JSON.${name}`, key, ...args]
  }

  #edit(only?: string): string[] {
    const [path, places] = this.select()
    const given = randomValue(this.#random, 3)
    const [text, copy] = [textOf(given), (): Value => structuredClone(given)]
    const edits: [name: string, args: string[], apply: (place: Place) => unknown][] = [
      ['SET', [text], ({set}) => set(copy())],
      ['MERGE', [text], ({value, set}) => set(merged(value, copy()))],
      ['CLEAR', [], ({value, set}) => set(cleared(value))],
      ['TOGGLE', [], ({value, set}) => typeof value === 'boolean' && set(!value)],
      ['NUMINCRBY', ['999'], ({value, set}) => typeof value === 'bigint' && set(value + 999n)],
      ['STRAPPEND', ['"\\\\\\"["'], ({value, set}) => typeof value === 'string' && set(`${value}\\"[`)],
      ['ARRAPPEND', [text, '1'], ({value}) => Array.isArray(value) && value.push(copy(), 1n)],
      ['ARRINSERT', ['0', text], ({value}) => Array.isArray(value) && value.unshift(copy())],
      ['ARRPOP', ['-2'], ({value}) => Array.isArray(value) && value.splice(-2, 1)],
      ['ARRTRIM', ['1', '3'], ({value, set}) => Array.isArray(value) && set(value.slice(1, 4))],
    ]
    if (path !== '$') edits.push(['DEL', [], ({remove}) => remove()])
    const [name, args, apply] = edits.find(([one]) => one === only) ?? this.#random.pick(edits)
    places.toReversed().forEach(apply)
    return [name, path, ...args]
  }
}
