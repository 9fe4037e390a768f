/**
 * Raft's configurations along the log. A configuration takes effect when its entry is appended, not when it is
 * committed (Ongaro, "Consensus: Bridging Theory and Practice", 4.1). So when its entry is truncated, the previous
 * configuration applies again.
 */
import {assert} from '../../../base/assert.ts'
import type {RaftConfig} from './types.ts'

/** The configuration of a node that has not received one yet. Such a node neither campaigns nor leads. */
export const NO_CONFIG: RaftConfig = {voters: [], learners: []}

/** True if the value is a valid configuration: it has at least one voter, and its ids are non-empty and unique. */
export function isConfig(value: unknown): value is RaftConfig {
  if (typeof value !== 'object' || value === null) return false
  const {voters, learners} = value as Record<string, unknown>
  if (!Array.isArray(voters) || !Array.isArray(learners) || voters.length === 0) return false
  const ids: unknown[] = [...(voters as unknown[]), ...(learners as unknown[])]
  return ids.every((id) => typeof id === 'string' && id !== '') && new Set(ids).size === ids.length
}

/** Parses the data of a `config` entry. Returns null if it is not a valid configuration. */
export function parseConfig(data: string): RaftConfig | null {
  let value: unknown
  try {
    value = JSON.parse(data)
  } catch {
    return null
  }
  return isConfig(value) ? {voters: [...value.voters], learners: [...value.learners]} : null
}

/**
 * True if the configurations differ by at most one voter, so that their majorities overlap (4.1). Learners may change
 * freely.
 */
export function isSingleStep(from: RaftConfig, to: RaftConfig): boolean {
  const added = to.voters.filter((id) => !from.voters.includes(id))
  const removed = from.voters.filter((id) => !to.voters.includes(id))
  return added.length + removed.length <= 1
}

/** The configurations that the log holds, with the indexes of their entries, oldest first. Never empty. */
export class ConfigHistory {
  #items: {readonly index: number; readonly config: RaftConfig}[]

  /** `config` is the configuration in force at `index`: a snapshot's, or `NO_CONFIG` at index 0. */
  constructor(index: number, config: RaftConfig) {
    this.#items = [{index, config}]
  }

  get latest(): RaftConfig {
    return this.#items.at(-1)!.config
  }

  get latestIndex(): number {
    return this.#items.at(-1)!.index
  }

  /** The configuration in force at this index, which the log must still reach back to. */
  at(index: number): RaftConfig {
    const item = this.#items.findLast((candidate) => candidate.index <= index)
    assert(item !== undefined, 'this configuration was forgotten')
    return item.config
  }

  /**
   * Returns the configuration in force at `commitIndex` and all later ones. Any of them may be the committed one by
   * now.
   */
  since(commitIndex: number): readonly RaftConfig[] {
    const inForce = this.at(commitIndex)
    return [inForce, ...this.#items.filter(({index}) => index > commitIndex).map(({config}) => config)]
  }

  /** Adds the configuration of an appended entry. The data must have been validated when it arrived. */
  add(index: number, data: string): void {
    const config = parseConfig(data)
    assert(config !== null, 'a config entry holds a configuration')
    assert(index > this.latestIndex, 'configurations follow each other')
    this.#items.push({index, config})
  }

  /** Drops the configurations of truncated entries, from index `from` on. */
  truncate(from: number): void {
    this.#items = this.#items.filter(({index}) => index < from)
    assert(this.#items.length > 0, 'what a snapshot holds is never truncated')
  }

  /** Drops the configurations that were replaced before this index, which the caller will not ask for again. */
  forgetBefore(index: number): void {
    const config = this.at(index)
    this.#items = [{index, config}, ...this.#items.filter((item) => item.index > index)]
  }
}
