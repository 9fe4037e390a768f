/** The settings of acl/restrictions.ts. */
import {BULK_BYTES_MAX, REQUEST_BYTES_MAX} from '../../../../constants.ts'
import {mayDisable} from '../../../../protocol/settings.ts'
import {parseBytes, setBoolean, setBytes, type LiveSetting} from './setting-value.ts'
import type {Context} from '../../../execution/context.ts'

const LIMIT_BYTES_MIN = 1024 * 1024

/** A value above kv's own limit counts as that limit, so that the file of a Redis with larger ones still starts a node. */
function sizeLimit(field: 'bulkBytesMax' | 'requestBytesMax', most: number): LiveSetting {
  return {
    get: (c) => String(c.engine.restrictions[field]),
    set: (c, value) =>
      parseBytes(value) < LIMIT_BYTES_MIN
        ? `argument must be between ${LIMIT_BYTES_MIN} and ${most} inclusive`
        : setBytes(value, (bytes) => (c.engine.restrictions[field] = Math.min(bytes, most))),
  }
}

function setDisabled({engine}: Context, value: string): string | null {
  const names = [...new Set(value.toLowerCase().split(' '))].filter(Boolean).sort()
  for (const name of names) {
    if (!engine.table.byName.has(name)) return 'argument must be names of commands, with spaces between them'
    if (!mayDisable(name)) return `kv itself needs ${name}: deny it with the rule -${name} for each user instead`
  }
  engine.restrictions.disabled = names
  return null
}

const debugSwitch = ({engine}: Context): string => (engine.table.byName.get('debug')!.isDisabled ? 'no' : 'yes')

export const RESTRICTION_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  [
    'protected-mode',
    {
      get: (c) => (c.engine.restrictions.isProtectedMode ? 'yes' : 'no'),
      set: (c, value) => setBoolean(value, (isOn) => (c.engine.restrictions.isProtectedMode = isOn)),
    },
  ],
  ['proto-max-bulk-len', sizeLimit('bulkBytesMax', BULK_BYTES_MAX)],
  ['client-query-buffer-limit', sizeLimit('requestBytesMax', REQUEST_BYTES_MAX)],
  ['disabled-commands', {get: (c) => c.engine.restrictions.disabled.join(' '), set: setDisabled}],
  [
    'enable-debug-command',
    {
      scope: 'fixed',
      get: debugSwitch,
      set: (c, value) => (value.toLowerCase() === debugSwitch(c) ? null : "can't set immutable config"),
    },
  ],
]
