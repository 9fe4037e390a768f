/**
 * Parameters of Redis for ways of packing values that kv does not have. Nothing depends on them, so that each may be set to any
 * number: scripts and test suites that set them for all types go on. What was set is remembered, since they set it back.
 */
import type {Context} from '../context.ts'
import type {LiveSetting} from './setting-value.ts'

/** With the values that Redis begins with. */
const DEFAULTS: Readonly<Record<string, number>> = {'list-compress-depth': 0}

export const IDLE: readonly (readonly [name: string, setting: LiveSetting])[] = Object.entries(DEFAULTS).map(
  ([name, value]) => {
    const get = (c: Context): string => c.engine.idleSettings.get(name) ?? String(value)
    const set = (c: Context, wanted: string): string | null => {
      if (!/^-?\d+([kmg]b?|b)?$/i.test(wanted)) return "argument couldn't be parsed into an integer"
      c.engine.idleSettings.set(name, wanted)
      return null
    }
    return [name, {get, set}] as const
  },
)
