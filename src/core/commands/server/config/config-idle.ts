/**
 * Redis parameters for encodings that kv does not have. They have no effect and accept any number, so that scripts and test suites that set them keep working.
 * The value is remembered, because such scripts restore it afterwards.
 */
import type {Context} from '../../../execution/context.ts'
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
