/** Parses the values of CONFIG SET as Redis does, with Redis' error texts. */
import type {Context} from '../../../execution/context.ts'

/**
 * What CONFIG SET on the standalone port does with a setting (config-cluster.ts):
 *
 *   stored   every node applies it, and the cluster keeps it
 *   secret   every node that is not down applies it, and none writes it to disk
 *   agreed   it has an entry of its own in the agreed log, so only the client's node sets it
 *   fixed    it accepts only its current value, which may differ from node to node
 */
export type Scope = 'stored' | 'secret' | 'agreed' | 'fixed'

/** A parameter that takes effect in the engine at once. */
export interface LiveSetting {
  readonly get: (c: Context) => string
  /** Returns what is wrong with the value, or null. To check a value, a node sets it and at once sets the old one again. */
  readonly set: (c: Context, value: string) => string | null
  /** Default: `stored`. */
  readonly scope?: Scope
}

const KB = 1024
const UNITS: Readonly<Record<string, number>> = {b: 1, k: 1e3, kb: KB, m: 1e6, mb: KB ** 2, g: 1e9, gb: KB ** 3}
const INT64_MAX = 9_223_372_036_854_775_807n

/** Bytes from a text such as `100mb`, as Redis' memtoull; NaN if it is none. */
export function parseBytes(text: string): number {
  const match = /^(\d+)(b|k|kb|m|mb|g|gb)?$/i.exec(text)
  return match ? Number(match[1]) * UNITS[(match[2] ?? 'b').toLowerCase()]! : Number.NaN
}

/** Gives `set` the number that `value` is, or says why not. */
export function setInteger(
  value: string,
  set: (number: number) => void,
  min: number,
  max: number | bigint = INT64_MAX,
): string | null {
  if (!/^(0|-?[1-9][0-9]{0,15})$/.test(value)) return "argument couldn't be parsed into an integer"
  const number = Number(value)
  if (number < min || number > max) return `argument must be between ${min} and ${max} inclusive`
  set(number)
  return null
}

/** As `setInteger`, for a size such as `100mb`. */
export function setBytes(value: string, set: (bytes: number) => void): string | null {
  const bytes = parseBytes(value)
  if (!Number.isSafeInteger(bytes)) return 'argument must be a memory value'
  set(bytes)
  return null
}

export function setBoolean(value: string, set: (isOn: boolean) => void): string | null {
  if (!/^(yes|no)$/i.test(value)) return "argument must be 'yes' or 'no'"
  set(value.toLowerCase() === 'yes')
  return null
}

/** Percentiles from 0 to 100, with spaces between them; none is allowed. */
export function setPercentiles(value: string, set: (percentiles: readonly number[]) => void): string | null {
  const words = value === '' ? [] : value.split(' ')
  if (!words.every((word) => /^\d+(\.\d+)?$/.test(word))) return 'Invalid latency-tracking-info-percentiles parameters'
  const percentiles = words.map(Number)
  if (percentiles.some((one) => one > 100)) {
    return 'latency-tracking-info-percentiles parameters should sit between [0.0,100.0]'
  }
  set(percentiles)
  return null
}
