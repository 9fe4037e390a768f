/** Folders of the XDG base directory specification: paths that are not absolute are invalid, and ignored. */
import {homedir} from 'node:os'
import {isAbsolute, join} from 'node:path'

const DEFAULTS = {XDG_CONFIG_HOME: ['.config'], XDG_STATE_HOME: ['.local', 'state']} as const

export function xdgFolder(name: keyof typeof DEFAULTS, env: Readonly<Record<string, string | undefined>>): string {
  const set = env[name] ?? ''
  return isAbsolute(set) ? set : join(homedir(), ...DEFAULTS[name])
}
