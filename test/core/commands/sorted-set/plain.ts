/**
 * A plain model of sorted sets: JavaScript maps that are sorted again for each question. It knows as much of Redis as
 * the random commands of commands.ts ask for.
 */
import {error} from '../../support.ts'
import type {Plain} from '../../support.ts'

type Scores = Map<string, number>
type Pair = readonly [member: string, score: number]

const OK = 'OK'

export class PlainSortedSets {
  readonly keys = new Map<string, Scores>()

  run(name: string, args: readonly string[]): Plain {
    const method = this.#commands[name]
    if (!method) throw new Error(`the model does not know ${name}`)
    const reply = method(...args)
    for (const [key, scores] of this.keys) if (scores.size === 0) this.keys.delete(key)
    return reply
  }

  contents(): Record<string, Record<string, number>> {
    return Object.fromEntries([...this.keys].map(([key, scores]) => [key, Object.fromEntries(scores)]))
  }

  #of(key: string): Scores {
    const scores = this.keys.get(key) ?? new Map<string, number>()
    this.keys.set(key, scores)
    return scores
  }

  #sorted(key: string): Pair[] {
    return sorted(this.keys.get(key) ?? new Map<string, number>())
  }

  #store(key: string, pairs: readonly Pair[]): number {
    this.keys.set(key, new Map(pairs))
    return pairs.length
  }

  #remove(key: string, pairs: readonly Pair[]): number {
    for (const [member] of pairs) this.keys.get(key)!.delete(member)
    return pairs.length
  }

  #inScores(key: string, from: string, to: string): Pair[] {
    return this.#sorted(key).filter(([, score]) => isAbove(score, from) && isAbove(-score, negative(to)))
  }

  #pop(key: string, count: string, isMax: boolean): Plain {
    const all = this.#sorted(key)
    if (isMax) all.reverse()
    const taken = all.slice(0, Number(count))
    this.#remove(key, taken)
    return withScores(taken)
  }

  #combine(operation: string, keys: readonly string[], aggregate: string): Pair[] {
    const sources = keys.map((key) => this.keys.get(key) ?? new Map<string, number>())
    const [first, ...others] = sources as [Scores, ...Scores[]]
    if (operation === 'diff') return sorted(first).filter(([member]) => !others.some((other) => other.has(member)))
    const result: Scores = new Map()
    for (const member of new Set(sources.flatMap((source) => [...source.keys()]))) {
      const scores = sources.filter((source) => source.has(member)).map((source) => source.get(member)!)
      if (operation === 'inter' && scores.length < sources.length) continue
      const sum = scores.reduce((a, b) => a + b)
      result.set(member, aggregate === 'SUM' ? sum : aggregate === 'MIN' ? Math.min(...scores) : Math.max(...scores))
    }
    return sorted(result)
  }

  readonly #commands: Record<string, (...args: string[]) => Plain> = {
    zadd: (key, ...pairs) => {
      const scores = this.#of(key)
      const before = scores.size
      for (let i = 0; i < pairs.length; i += 2) scores.set(pairs[i + 1]!, Number(pairs[i]))
      return scores.size - before
    },
    zincrby: (key, by, member) => {
      const score = (this.keys.get(key)?.get(member) ?? 0) + Number(by)
      this.#of(key).set(member, score)
      return String(score)
    },
    zscore: (key, member) => text(this.keys.get(key)?.get(member)),
    zcard: (key) => this.#sorted(key).length,
    zrank: (key, member) => rankOf(this.#sorted(key), member),
    zrevrank: (key, member) => rankOf(this.#sorted(key).reverse(), member),
    zcount: (key, from, to) => this.#inScores(key, from, to).length,
    zrange: (key, first, last) => withScores(slice(this.#sorted(key), first, last)),
    zrevrange: (key, first, last) => withScores(slice(this.#sorted(key).reverse(), first, last)),
    zrangebyscore: (key, from, to, _limit, offset, count) =>
      withScores(this.#inScores(key, from, to).slice(Number(offset), Number(offset) + Number(count))),
    zrevrangebyscore: (key, to, from) => withScores(this.#inScores(key, from, to).reverse()),
    zrangestore: (target, key, first, last) => this.#store(target, slice(this.#sorted(key), first, last)),
    zrem: (key, ...members) => members.filter((member) => this.keys.get(key)?.delete(member)).length,
    zremrangebyrank: (key, first, last) => this.#remove(key, slice(this.#sorted(key), first, last)),
    zremrangebyscore: (key, from, to) => this.#remove(key, this.#inScores(key, from, to)),
    zpopmin: (key, count) => this.#pop(key, count, false),
    zpopmax: (key, count) => this.#pop(key, count, true),
    zunion: (_n, a, b, _aggregate, how) => withScores(this.#combine('union', [a, b], how)),
    zinter: (_n, a, b, _aggregate, how) => withScores(this.#combine('inter', [a, b], how)),
    zdiff: (_n, a, b) => withScores(this.#combine('diff', [a, b], 'SUM')),
    zunionstore: (to, _n, a, b, _aggregate, how) => this.#store(to, this.#combine('union', [a, b], how)),
    zinterstore: (to, _n, a, b, _aggregate, how) => this.#store(to, this.#combine('inter', [a, b], how)),
    zdiffstore: (to, _n, a, b) => this.#store(to, this.#combine('diff', [a, b], 'SUM')),
    zintercard: (_n, a, b) => this.#combine('inter', [a, b], 'SUM').length,
    del: (key) => (this.keys.delete(key) ? 1 : 0),
    rename: (key, target) => {
      const scores = this.keys.get(key)
      if (!scores) return error('ERR no such key')
      this.keys.delete(key)
      this.keys.set(target, scores)
      return OK
    },
    copy: (key, target) => {
      if (key === target) return error('ERR source and destination objects are the same')
      if (!this.keys.has(key)) return 0
      this.keys.set(target, new Map(this.keys.get(key)))
      return 1
    },
    // DUMP a value and RESTORE it under another name, with REPLACE.
    transfer: (key, target) => {
      if (!this.keys.has(key)) return null
      this.keys.set(target, new Map(this.keys.get(key)))
      return OK
    },
  }
}

function sorted(scores: Scores): Pair[] {
  return [...scores].sort(([a, x], [b, y]) => (x === y ? (a < b ? -1 : 1) : x - y))
}

function text(score: number | undefined): string | null {
  return score === undefined ? null : String(score)
}

function withScores(pairs: readonly Pair[]): Plain {
  return pairs.flatMap(([member, score]) => [member, String(score)])
}

function rankOf(pairs: readonly Pair[], member: string): Plain {
  const rank = pairs.findIndex(([name]) => name === member)
  return rank < 0 ? null : rank
}

function slice(pairs: readonly Pair[], first: string, last: string): readonly Pair[] {
  const end = Number(last) < 0 ? Number(last) + pairs.length : Number(last)
  const start = Number(first) < 0 ? Math.max(0, Number(first) + pairs.length) : Number(first)
  return pairs.slice(start, Math.max(start, end + 1))
}

/** True if the score is at or above a limit, above it if that begins with a bracket. */
function isAbove(score: number, limit: string): boolean {
  const value = numberOf(limit.replace('(', ''))
  return limit.startsWith('(') ? score > value : score >= value
}

function negative(limit: string): string {
  return `${limit.startsWith('(') ? '(' : ''}${-numberOf(limit.replace('(', ''))}`
}

function numberOf(limit: string): number {
  return limit.endsWith('inf') ? (limit.startsWith('-') ? -Infinity : Infinity) : Number(limit)
}
