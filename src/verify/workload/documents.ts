/**
 * The JSON workload. Each member of a document is a value that is written, read and deleted, and one is a counter. The
 * values differ in size, so that a write often splits or joins the pieces in which its neighbours are stored.
 */
import {FIELDS} from './kinds.ts'
import {isOk, type Actor, type Sender, type Then} from './sender.ts'
import type {Prng} from '../../base/prng.ts'
import type {Reply, Request} from './types.ts'

const COUNTED = 'n'
const PADDING = ', [an "odd" {text}'
const PADDINGS_MAX = 100

export class Documents {
  readonly #random: Prng
  readonly #sender: Sender
  /** The keys whose documents are known to exist. */
  readonly #made = new Set<string>()

  constructor(random: Prng, sender: Sender) {
    this.#random = random
    this.#sender = sender
  }

  /** Reads one member by its path, or the whole document. */
  read(actor: Actor, key: string, then: Then): void {
    const only = FIELDS[this.#random.below(2 * FIELDS.length)]
    this.#sender.run(actor, 'json', key, [['JSON.GET', key, only ? `$.${only}` : '$']], then, (span, [reply]) => {
      const found = firstMatch(reply)
      const isObject = only === undefined && typeof found === 'object' && found !== null
      const memberOf = (name: string): unknown => (isObject ? (found as Record<string, unknown>)[name] : found)
      for (const name of only ? [only] : FIELDS)
        this.#sender.take({rule: 'cell', key: `${key}.${name}`, kind: 'read', value: nameOf(memberOf(name))}, span)
      const value = isOk(span) ? Number(memberOf(COUNTED) ?? 0) : null
      if (!only) this.#sender.take({rule: 'counter', key: `${key}.${COUNTED}`, kind: 'read', value}, span)
    })
  }

  write(actor: Actor, key: string, name: string, then: Then): void {
    if (!this.#made.has(key)) {
      return this.#sender.run(actor, 'json', key, [['JSON.SET', key, '$', `{"${COUNTED}":0}`, 'NX']], then, (span) => {
        if (isOk(span)) this.#made.add(key)
      })
    }
    const member = FIELDS[this.#random.below(FIELDS.length + 1)]
    if (member === undefined) {
      return this.#sender.run(
        actor,
        'json',
        key,
        [['JSON.NUMINCRBY', key, `$.${COUNTED}`, '1']],
        then,
        (span, [reply]) => {
          const value = isOk(span) ? Number(firstMatch(reply)) : null
          this.#sender.take({rule: 'counter', key: `${key}.${COUNTED}`, kind: 'increment', value}, span)
        },
      )
    }
    const value = this.#random.below(4) === 0 ? null : name
    this.#sender.run(actor, 'json', key, [this.#change(key, member, value)], then, (span) => {
      this.#sender.take({rule: 'cell', key: `${key}.${member}`, kind: value === null ? 'delete' : 'write', value}, span)
    })
  }

  /** Null deletes the member. */
  #change(key: string, member: string, name: string | null): Request {
    const text = name === null ? 'null' : textOf(name)
    if (this.#random.below(2) === 0) return ['JSON.MERGE', key, '$', `{"${member}":${text}}`]
    return name === null ? ['JSON.DEL', key, `$.${member}`] : ['JSON.SET', key, `$.${member}`, text]
  }
}

function textOf(name: string): string {
  return JSON.stringify([name, PADDING.repeat(Math.abs(Number(name.slice(1))) % PADDINGS_MAX)])
}

/** A value that is not as it was written keeps its whole text, so the checker reports it. */
function nameOf(value: unknown): string | null {
  if (value === undefined) return null
  const [text, name] = [JSON.stringify(value), String(Array.isArray(value) && value[0])]
  return text === textOf(name) ? name : text
}

/** A reply that is no JSON is returned as it is. */
function firstMatch(reply: Reply | undefined): unknown {
  if (typeof reply !== 'string') return Array.isArray(reply) ? reply[0] : undefined
  try {
    return (JSON.parse(reply) as unknown[])[0]
  } catch {
    return reply
  }
}
