/**
 * The regular expressions of filters. RE2 never backtracks: a match costs at most the pattern's size times the
 * string's length. A match cannot yield, so that product has a limit.
 */
import {RE2JS, RE2JSException} from 're2js'
import {JsonLimitError} from '../tokens.ts'
import {hasOtherLetters, lacking, toRe2} from './pattern-syntax.ts'
import type {Meter} from '../meter.ts'

const PATTERN_BYTES_MAX = 1024
const MATCH_STEPS_MAX = 2_000_000
/**
 * A match seldom takes more than a small share of its possible steps. Only that share counts against a path's limit.
 */
const STEPS_PER_COST = 64
const USUAL_STEPS_PER_COST = 2000
const COMPILE_COST = 50
const KEPT_MAX = 16

interface Compiled {
  readonly program: RE2JS
  readonly hasBoundary: boolean
}

/** The patterns of one command. */
export class Patterns {
  readonly #compiled = new Map<string, Compiled | null>()

  /** As in Redis, an invalid pattern matches nothing. */
  matches(pattern: Buffer, string: Buffer, meter: Meter): boolean {
    if (pattern.length > PATTERN_BYTES_MAX)
      throw new JsonLimitError(`ERR a regular expression may have at most ${PATTERN_BYTES_MAX} bytes`)
    const compiled = this.#compile(pattern.toString(), meter)
    if (compiled === null) return false
    const steps = compiled.program.programSize() * string.length
    if (steps > MATCH_STEPS_MAX)
      throw new JsonLimitError(`ERR the regular expression would take too long on a string of ${string.length} bytes`)
    meter.spend(1 + steps / USUAL_STEPS_PER_COST)
    meter.yieldSooner(steps / STEPS_PER_COST)
    const text = string.toString()
    if (compiled.hasBoundary && hasOtherLetters(text)) throw lacking('\\b or \\B for letters outside ASCII')
    return compiled.program.test(text)
  }

  #compile(source: string, meter: Meter): Compiled | null {
    let compiled = this.#compiled.get(source)
    if (compiled !== undefined) return compiled
    const {source: own, hasBoundary, hasProperty} = toRe2(source)
    try {
      compiled = {program: RE2JS.compile(own), hasBoundary}
    } catch (error) {
      if (!(error instanceof RE2JSException)) throw error
      if (hasProperty)
        throw lacking('properties other than general categories and scripts, such as \\p{Lu} or \\p{Han},')
      compiled = null
    }
    meter.spend(COMPILE_COST + own.length + (compiled?.program.programSize() ?? 0))
    if (this.#compiled.size === KEPT_MAX) this.#compiled.clear()
    this.#compiled.set(source, compiled)
    return compiled
  }
}
