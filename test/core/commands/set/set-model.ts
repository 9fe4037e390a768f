/** A plain model of sets: JavaScript's own. Random members are checked, and then believed. */
import {expect} from 'vitest'
import {error} from '../../support.ts'
import type {PlainField, PlainKey} from '../../keyspace-check.ts'
import type {Plain} from '../../support.ts'

type Value = Set<string> | string

const WRONG_TYPE = error('WRONGTYPE Operation against a key holding the wrong kind of value')
const NO_SUCH_KEY = error('ERR no such key')

export class SetModel {
  readonly keys = new Map<string, Value>()

  contents(): Record<string, PlainKey> {
    const all: Record<string, PlainKey> = {}
    for (const [key, value] of this.keys) all[key] = {at: Infinity, value: plainValue(value)}
    return all
  }

  /** Checks the reply of a command, and does the same. Arrays of members may come in any order. */
  check(words: readonly string[], got: Plain): void {
    const [name, ...args] = words
    const isRandom = name === 'spop' || name === 'srandmember'
    const [key, ...rest] = args
    const value = this.keys.get(key!)
    if (isRandom && typeof value !== 'string') return this.#checkRandom(name === 'spop', key!, rest[0], got)
    const want = isRandom ? WRONG_TYPE : this.#commands[name!]!(...args)
    expect({words, reply: sorted(name!, got)}).toEqual({words, reply: sorted(name!, want)})
  }

  #checkRandom(isTaken: boolean, key: string, count: string | undefined, got: Plain): void {
    const members = this.#open(key) ?? new Set()
    if (count === undefined) {
      expect(members.size === 0 ? got === null : members.has(got as string)).toBe(true)
      if (isTaken && got !== null) this.#remove(key, [got as string])
      return
    }
    const wanted = Number(count)
    const given = got as string[]
    expect(given.every((member) => members.has(member))).toBe(true)
    if (wanted < 0) return expect(given.length).toBe(members.size === 0 ? 0 : -wanted)
    expect(given.length).toBe(Math.min(wanted, members.size))
    expect(new Set(given).size).toBe(given.length)
    if (isTaken) this.#remove(key, given)
  }

  #open(key: string): Set<string> | undefined {
    return this.keys.get(key) as Set<string> | undefined
  }

  #remove(key: string, members: readonly string[]): number {
    const set = this.#open(key)
    if (!set) return 0
    const removed = members.filter((member) => set.delete(member)).length
    if (set.size === 0) this.keys.delete(key)
    return removed
  }

  #add(key: string, members: readonly string[]): number {
    const set = this.#open(key) ?? new Set()
    const before = set.size
    for (const member of members) set.add(member)
    this.keys.set(key, set)
    return set.size - before
  }

  /** WRONGTYPE if one of the keys is a string. */
  #on(keys: readonly string[], act: (...sets: ReadonlySet<string>[]) => Plain): Plain {
    if (keys.some((key) => typeof this.keys.get(key) === 'string')) return WRONG_TYPE
    return act(...keys.map((key) => this.#open(key) ?? new Set<string>()))
  }

  #store(target: string, keys: readonly string[], combine: Combine): Plain {
    return this.#on(keys, (...sets) => {
      const members = combine(sets)
      this.keys.delete(target)
      if (members.length > 0) this.keys.set(target, new Set(members))
      return members.length
    })
  }

  readonly #commands: Record<string, (...args: string[]) => Plain> = {
    sadd: (key, ...members) => this.#on([key], () => this.#add(key, members)),
    srem: (key, ...members) => this.#on([key], () => this.#remove(key, members)),
    scard: (key) => this.#on([key], (set) => set.size),
    smembers: (key) => this.#on([key], (set) => [...set]),
    sismember: (key, member) => this.#on([key], (set) => (set.has(member) ? 1 : 0)),
    smismember: (key, ...members) => this.#on([key], (set) => members.map((member) => (set.has(member) ? 1 : 0))),
    smove: (from, to, member) => {
      if (!this.keys.has(from)) return 0
      return this.#on([from, to], (source) => {
        if (!source.has(member)) return 0
        if (from === to) return 1
        this.#remove(from, [member])
        this.#add(to, [member])
        return 1
      })
    },
    sunion: (...keys) => this.#on(keys, (...sets) => union(sets)),
    sinter: (...keys) => this.#on(keys, (...sets) => intersection(sets)),
    sdiff: (...keys) => this.#on(keys, (...sets) => difference(sets)),
    sunionstore: (target, ...keys) => this.#store(target, keys, union),
    sinterstore: (target, ...keys) => this.#store(target, keys, intersection),
    sdiffstore: (target, ...keys) => this.#store(target, keys, difference),
    sintercard: (_count, a, b, _limit, limit) =>
      this.#on([a, b], (...sets) => Math.min(intersection(sets).length, Number(limit) || Infinity)),
    set: (key, value) => {
      this.keys.set(key, value)
      return 'OK'
    },
    del: (key) => (this.keys.delete(key) ? 1 : 0),
    type: (key) => {
      const value = this.keys.get(key)
      return value === undefined ? 'none' : typeof value === 'string' ? 'string' : 'set'
    },
    rename: (from, to) => {
      const value = this.keys.get(from)
      if (value === undefined) return NO_SUCH_KEY
      this.keys.delete(from)
      this.keys.set(to, value)
      return 'OK'
    },
    // DUMP a value and RESTORE it under another name, with REPLACE.
    transfer: (from, to) => this.#copy(from, to, 'OK', null),
    copy: (from, to) => {
      if (from === to) return error('ERR source and destination objects are the same')
      return this.#copy(from, to, 1, 0)
    },
  }

  #copy(from: string, to: string, done: Plain, missing: Plain): Plain {
    const value = this.keys.get(from)
    if (value === undefined) return missing
    this.keys.set(to, typeof value === 'string' ? value : new Set(value))
    return done
  }
}

type Combine = (sets: readonly ReadonlySet<string>[]) => string[]

const union: Combine = (sets) => [...new Set(sets.flatMap((set) => [...set]))]
const intersection: Combine = ([first, ...others]) =>
  [...first!].filter((member) => others.every((set) => set.has(member)))
const difference: Combine = ([first, ...others]) =>
  [...first!].filter((member) => !others.some((set) => set.has(member)))

function sorted(name: string, reply: Plain): Plain {
  return Array.isArray(reply) && name !== 'smismember' ? [...(reply as string[])].sort() : reply
}

function plainValue(value: Value): string | Record<string, PlainField> {
  if (typeof value === 'string') return value
  return Object.fromEntries([...value].map((member) => [member, {value: '', at: Infinity}]))
}
