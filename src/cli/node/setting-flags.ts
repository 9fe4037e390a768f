/** Makes flags from the rows of settings/table.ts, and reads their values. */
import {Flags, type Interfaces} from '@oclif/core'
import {settingValues, type SettingRow, type SettingValues} from '../../settings/table.ts'
import {amountOf, wholeNumber} from '../framework/flags.ts'
import {memoryLimit} from './start-values.ts'

type Flag = Interfaces.OptionFlag<number> | Interfaces.OptionFlag<string>

export function settingFlags(rows: Readonly<Record<string, SettingRow>>): Record<string, Flag> {
  return Object.fromEntries(Object.values(rows).map((row) => [row.flag, flagOf(row)]))
}

function flagOf({value, help}: SettingRow): Flag {
  const common = {description: help}
  if (value.kind === 'word')
    return Flags.string({...common, default: value.default, options: value.flagWords ?? value.words})
  if (value.kind === 'count') {
    const {min, flagMax: max} = value
    return wholeNumber({...common, default: value.default, min, ...(max !== undefined && {max})})
  }
  if (value.kind === 'memory') return Flags.string({...common, default: String(value.default), helpValue: 'size'})
  const seconds = value.kind === 'seconds' ? value.default : value.default / 1000
  const time = seconds === 0 ? '0' : seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`
  return Flags.string({...common, default: time, helpValue: 'time'})
}

/** `parsed` has the flags of all rows. Times are rounded up. Errors: E_USAGE. */
export function settingOptions(parsed: Readonly<Record<string, unknown>>): SettingValues {
  return settingValues(({flag, value: {kind}}) => {
    if (kind === 'count' || kind === 'word') return parsed[flag] as number | string
    const text = parsed[flag] as string
    if (kind === 'memory') return memoryLimit(flag, text)
    return Math.ceil(amountOf('milliseconds', flag, text) / (kind === 'seconds' ? 1000 : 1))
  })
}
