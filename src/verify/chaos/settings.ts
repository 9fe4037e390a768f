/** A run's settings, parsed from the flags, with an error message for each invalid value. */
import {nearest} from '../../base/suggest.ts'
import {typedList} from '../../tools/text/pasted-text.ts'
import {KvError} from '../../errors.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import {ALL_KINDS, type Kind} from '../workload/kinds.ts'
import type {FaultKind} from './driver.ts'
import type {InjectedBug} from '../../base/injected-bugs.ts'

export interface Settings {
  readonly nodes: number
  readonly replicas: number
  readonly hasLogNode: boolean
  /** Clients use databases, through standalone ports. */
  readonly isStandalone?: boolean
  /** The first of those databases is spread. */
  readonly isSpread?: boolean
  /** Clients reach the standalone ports through `kv proxy`. */
  readonly hasProxies?: boolean
  /** Undefined: the nodes' default; simulated clusters have all modes. */
  readonly fsync?: FsyncMode | undefined
  readonly keys: number
  /** The kinds of key that clients use. Undefined means all kinds. */
  readonly work?: readonly Kind[] | undefined
  /** Further clients publish and subscribe. */
  readonly hasSubscribers?: boolean
  readonly clients: number
  /** Operations per second of all clients together. */
  readonly rate: number
  /** The tester has chosen the rate, and lowers it while the machine has other work. */
  readonly slowsDown?: boolean
  readonly valueBytes: number
  /** Some scripts and transactions are long. */
  readonly isLong?: boolean
  readonly durationMs: number
  /** Ms between two faults, on average. */
  readonly everyMs: number
  readonly faults: readonly FaultKind[]
  /** Kinds that this cluster could have, and for which the run is too short. */
  readonly leftOut: readonly FaultKind[]
  readonly seed: number
  readonly plants: readonly InjectedBug[]
  /** A wrong reply does not end the run, and all violations are counted. */
  readonly keepsGoing: boolean
  /** The prefix of all the tester's keys. */
  readonly prefix: string
}

/** Parses a comma-separated list of faults, `all` or `none`. The result has the order of `known`. Errors: E_USAGE. */
export function parseFaults(text: string, known: readonly FaultKind[], system: string): FaultKind[] {
  const names = typedList(text.toLowerCase())
  if (names.length === 0)
    throw new KvError('E_USAGE', '--faults names no fault.', `Choose from ${known.join(', ')}, all, or none.`)
  if (names.includes('none')) return []
  for (const name of names) {
    if (name === 'all' || known.includes(name as FaultKind)) continue
    const near = nearest(name, known)
    const hint = near === undefined ? `Choose from ${known.join(', ')}.` : `Did you mean ${near}?`
    throw new KvError('E_USAGE', `There is no fault "${name}" for ${system}.`, hint)
  }
  return names.includes('all') ? [...known] : known.filter((kind) => names.includes(kind))
}

/** The name of the publishers and subscribers in --work. */
const MESSAGE = 'message'

/** Kinds of keys, `message`, or `all`. `canSubscribe`: the tester starts kv processes. Errors: E_USAGE. */
export function parseWork(text: string, canSubscribe: boolean): Pick<Settings, 'work' | 'hasSubscribers'> {
  const names = typedList(text.toLowerCase())
  const known = `Choose from ${ALL_KINDS.join(', ')}, ${MESSAGE}, or all.`
  if (names.length === 0) throw new KvError('E_USAGE', '--work names no workload.', known)
  const unknown = names.find((name) => ![...ALL_KINDS, MESSAGE, 'all'].includes(name))
  if (unknown !== undefined) throw new KvError('E_USAGE', `There is no workload "${unknown}".`, known)
  const hasSubscribers = names.includes(MESSAGE)
  if (hasSubscribers && !canSubscribe)
    throw new KvError(
      'E_USAGE',
      '--work message is for kv processes that the tester starts.',
      'Leave out --driver and --attach.',
    )
  if (names.includes('all')) return canSubscribe ? {hasSubscribers: true} : {}
  const work = ALL_KINDS.filter((kind) => names.includes(kind))
  // The verdict and the final checks need some keys.
  return {work: work.length > 0 ? work : ['register'], ...(hasSubscribers && {hasSubscribers})}
}

/** Returns the sum of the three flags in ms, or `noneMs` if none is given. Errors: E_USAGE. */
export function durationOf(
  hours: string | undefined,
  minutes: string | undefined,
  seconds: string | undefined,
  noneMs: number,
): number {
  const parts = [
    [hours, 3_600_000, 'hours'],
    [minutes, 60_000, 'minutes'],
    [seconds, 1_000, 'seconds'],
  ] as const
  let sum = 0
  for (const [text, unit, flag] of parts) {
    if (text === undefined) continue
    const amount = Number(text)
    if (text.trim() === '' || !Number.isFinite(amount) || amount < 0) {
      throw new KvError('E_USAGE', `--${flag} needs a number such as 6 or 0.5, not "${text}".`)
    }
    sum += amount * unit
  }
  const isGiven = parts.some(([text]) => text !== undefined)
  if (isGiven && sum < 1_000)
    throw new KvError('E_USAGE', 'A run must last at least one second.', 'Give --seconds, --minutes or --hours.')
  return isGiven ? Math.round(sum) : noneMs
}

/** Formats the settings for the report. */
export function shown({
  durationMs,
  everyMs,
  faults,
  leftOut: _leftOut,
  plants,
  fsync,
  work,
  prefix: _,
  ...rest
}: Settings): Readonly<Record<string, string | number | boolean>> {
  const text = {duration: inSeconds(durationMs), every: inSeconds(everyMs), faults: faults.join(',')}
  return {
    ...rest,
    ...text,
    ...(fsync && {fsync}),
    ...(work && {work: work.join(',')}),
    ...(plants.length > 0 && {plants: plants.join(',')}),
  }
}

function inSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
