/**
 * The sorted set workload. Each member's score is a value that is written, read and deleted, and one member's score is
 * a counter. A read of all members must return them in order.
 */
import {FIELDS} from './kinds.ts'
import {isOk} from './sender.ts'
import type {Prng} from '../../base/prng.ts'
import type {Span} from './recorder.ts'
import type {Actor, Sender, Then} from './sender.ts'
import type {Reply} from './types.ts'

const COUNTED = 'n'

export class Scores {
  readonly #random: Prng
  readonly #sender: Sender

  constructor(random: Prng, sender: Sender) {
    this.#random = random
    this.#sender = sender
  }

  /** One member, or all. */
  read(actor: Actor, key: string, then: Then): void {
    const members = [...FIELDS, COUNTED]
    if (this.#random.below(2) === 0) {
      const member = members[this.#random.below(members.length)]!
      return this.#sender.run(actor, 'score', key, [['ZSCORE', key, member]], then, (span, [score]) => {
        this.#seen(key, member, textOf(score), span)
      })
    }
    this.#sender.run(actor, 'score', key, [['ZRANGE', key, '0', '-1', 'WITHSCORES']], then, (span, [reply]) => {
      const found = Array.isArray(reply) ? (reply as readonly Reply[]) : []
      let before = -Infinity
      const scores = new Map<string, string>()
      for (let i = 0; i + 1 < found.length; i += 2) {
        const score = textOf(found[i + 1])!
        const isInOrder = Number(score) >= before && !scores.has(String(found[i]))
        before = Number(score)
        // No client writes such a text, so the checker reports it.
        scores.set(String(found[i]), isInOrder ? score : `${score}, out of order`)
      }
      for (const member of members) this.#seen(key, member, scores.get(member) ?? null, span)
    })
  }

  /** `name` is a unique value, and its number becomes the score. */
  write(actor: Actor, key: string, name: string, then: Then): void {
    const choice = this.#random.below(FIELDS.length + 1)
    const member = FIELDS[choice]
    if (member === undefined) {
      return this.#sender.run(actor, 'score', key, [['ZINCRBY', key, '1', COUNTED]], then, (span, [reply]) => {
        const value = isOk(span) ? Number(textOf(reply)) : null
        this.#sender.take({rule: 'counter', key: `${key}.${COUNTED}`, kind: 'increment', value}, span)
      })
    }
    const isRemoval = this.#random.below(4) === 0
    const request = isRemoval ? ['ZREM', key, member] : ['ZADD', key, name.slice(1), member]
    this.#sender.run(actor, 'score', key, [request], then, (span) => {
      const what = isRemoval ? ({kind: 'delete', value: null} as const) : ({kind: 'write', value: name} as const)
      this.#sender.take({rule: 'cell', key: `${key}.${member}`, ...what}, span)
    })
  }

  #seen(key: string, member: string, score: string | null, span: Span): void {
    if (member === COUNTED) {
      const value = isOk(span) ? Number(score ?? 0) : null
      return this.#sender.take({rule: 'counter', key: `${key}.${member}`, kind: 'read', value}, span)
    }
    const value = score === null ? null : `v${score}`
    this.#sender.take({rule: 'cell', key: `${key}.${member}`, kind: 'read', value}, span)
  }
}

function textOf(reply: Reply | undefined): string | null {
  return typeof reply === 'string' || typeof reply === 'number' ? String(reply) : null
}
