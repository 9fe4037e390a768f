/** The kinds of setting. They parse the values of CONFIG SET as Redis does, with Redis' error texts. */
import {DEFAULTS, INT32_MAX, SETTINGS, type SettingKey, type SettingValues} from '../../../../settings/table.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'
import type {ProcessSetting} from '../../../execution/host.ts'

/**
 * What CONFIG SET on the standalone port does with a setting (config-cluster.ts):
 *
 *   stored   every node applies it, and the cluster keeps it
 *   secret   every node that is not down applies it, and none writes it to disk
 *   agreed   it has an entry of its own in the agreed log, so only the client's node sets it
 *   fixed    it accepts only its current value, which may differ from node to node
 */
export type Scope = 'stored' | 'secret' | 'agreed' | 'fixed'

export interface Setting {
  /** Returns null if the setting has no value. CONFIG GET then does not find it. */
  readonly get: (c: Context) => string | null
  /**
   * Returns what is wrong with the value, or null. To check a value, a node sets it and at once sets the old one again.
   */
  readonly set: (value: string, c: Context) => string | null
  /** Default: `stored`. */
  readonly scope?: Scope
  /** For a setting with a flag: takes its value from the node's options. */
  readonly begin?: (engine: CommandPort, options: Partial<SettingValues>) => void
}

/** Finds the object whose field holds a setting's value. */
type Owner<Field extends string, Value> = (c: Context) => Record<NoInfer<Field>, Value>

const KB = 1024
const UNITS: Readonly<Record<string, number>> = {b: 1, k: 1e3, kb: KB, m: 1e6, mb: KB ** 2, g: 1e9, gb: KB ** 3}
const INT64_MAX = 9_223_372_036_854_775_807n

/** Bytes from a text such as `100mb`, as Redis' memtoull; NaN if it is none. */
export function parseBytes(text: string): number {
  const match = /^(\d+)(b|k|kb|m|mb|g|gb)?$/i.exec(text)
  return match ? Number(match[1]) * UNITS[(match[2] ?? 'b').toLowerCase()]! : Number.NaN
}

/** Parses `value` and passes the number to `set`. Returns the error, or null. */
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

function setWord<Word extends string>(value: string, set: (word: Word) => void, words: readonly Word[]): string | null {
  const word = words.find((one) => one === value.toLowerCase())
  if (word === undefined) return notOneOf(words)
  set(word)
  return null
}

export function notOneOf(words: readonly string[]): string {
  return `argument(s) must be one of the following: ${words.join(', ')}`
}

export function integer<Field extends string>(
  owner: Owner<Field, number>,
  field: Field,
  min = 0,
  max?: number,
): Setting {
  return {
    get: (c) => String(owner(c)[field]),
    set: (value, c) => setInteger(value, (number) => (owner(c)[field] = number), min, max),
  }
}

export function bytes<Field extends string>(owner: Owner<Field, number>, field: Field): Setting {
  return {get: (c) => String(owner(c)[field]), set: (value, c) => setBytes(value, (size) => (owner(c)[field] = size))}
}

/** `words`: for true and for false. */
export function yesOrNo<Field extends string>(
  owner: Owner<Field, boolean>,
  field: Field,
  words?: [string, string],
): Setting {
  const [yes, no] = words ?? ['yes', 'no']
  return {
    get: (c) => (owner(c)[field] ? yes : no),
    set: (value, c) => {
      const word = value.toLowerCase()
      if (word !== yes && word !== no) return words ? notOneOf(words) : "argument must be 'yes' or 'no'"
      owner(c)[field] = word === yes
      return null
    },
  }
}

export function oneOf<Field extends string, Word extends string>(
  owner: Owner<Field, NoInfer<Word>>,
  field: Field,
  words: readonly Word[],
): Setting {
  return {
    get: (c) => owner(c)[field],
    set: (value, c) => setWord(value, (word) => (owner(c)[field] = word), words),
  }
}

/** CONFIG's view of the field that holds a setting of settings/table.ts. */
export function fieldOf<Key extends SettingKey, Field extends string>(
  key: Key,
  owner: Record<NoInfer<Field>, SettingValues[NoInfer<Key>]>,
  field: Field,
): ProcessSetting {
  const {value} = SETTINGS[key]
  const scale = value.kind === 'milliseconds' ? 1000 : 1
  const put = (parsed: number | string): void => void (owner[field] = parsed as SettingValues[Key])
  return {
    get: () => String(value.kind === 'word' ? owner[field] : Math.ceil(Number(owner[field]) / scale)),
    set: (text) => {
      if (value.kind === 'word') return setWord(text, put, value.words)
      if (value.kind === 'memory') return setBytes(text, put)
      if (value.kind === 'count') return setInteger(text, put, value.min, value.max)
      return setInteger(text, (seconds) => put(seconds * scale), 0, INT32_MAX)
    },
  }
}

/** Binds a row of settings/table.ts to a field in the engine. Returns the setting under its names. */
export function flagged<Key extends SettingKey, Field extends string>(
  key: Key,
  owner: (engine: CommandPort) => Record<NoInfer<Field>, SettingValues[NoInfer<Key>]>,
  field: Field,
): Record<string, Setting> {
  return named<Setting>(key, {
    get: (c) => fieldOf(key, owner(c.engine), field).get(),
    set: (value, c) => fieldOf(key, owner(c.engine), field).set(value),
    begin: (engine, options) => void (owner(engine)[field] = options[key] ?? DEFAULTS[key]),
  })
}

/** The setting under each of its row's names. */
export function named<Bound>(key: SettingKey, setting: Bound): Record<string, Bound> {
  return Object.fromEntries(SETTINGS[key].names.map((name) => [name, setting]))
}
