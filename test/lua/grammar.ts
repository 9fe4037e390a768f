/**
 * Random text from rules: in an alternative, `<name>` stands for one of that rule's. The deeper it gets, the more it
 * takes the first ones, which must end.
 */
import type {Random} from '../support/random.ts'

export type Rules = Readonly<Record<string, readonly string[] | ((random: Random) => string)>>

const FREE_DEPTH = 5

export function expand(rules: Rules, name: string, random: Random, depth = 0): string {
  const rule = rules[name]!
  if (typeof rule === 'function') return rule(random)
  const isRecursive = rule.some((alternative) => alternative.includes(`<${name}>`))
  const alternative = random.pick(isRecursive && depth > FREE_DEPTH ? rule.slice(0, 2) : rule)
  return alternative.replace(/<(\w+)>/g, (all, inner: string) =>
    inner in rules ? expand(rules, inner, random, depth + 1) : all,
  )
}

export function words(text: string): string[] {
  return text.trim().split(/\s+/)
}

export function lines(text: string): string[] {
  return text.trim().split(/\s*\n\s*/)
}

/** A string literal of up to so many of these pieces. */
export function literalOf(pieces: readonly string[], most: number): (random: Random) => string {
  return (random) => `'${Array.from({length: random.below(most + 1)}, () => random.pick(pieces)).join('')}'`
}

export const BYTES = Array.from({length: 256}, (_, code) => `\\${String(code).padStart(3, '0')}`)
