/**
 * All settings by their Redis names, as this node has them. Where each is defined:
 *
 *   config-live.ts         takes effect in the engine
 *   node/settings.ts       takes effect in the process, or is given when it starts
 *   config-fixed.ts        cannot be changed here, and why
 *   settings/table.ts      the names and values of those that also have a flag; the first two files bind them to fields
 */
import {FIXED, FIXED_SHOWN} from './config-fixed.ts'
import {LIVE} from './config-live.ts'
import {NO_DATABASE} from '../../../execution/command/database-indexes.ts'
import {nodeContext} from '../../../execution/cluster-wide/whole-cluster.ts'
import type {Assignment} from '../../../execution/ports.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'
import type {Scope, Setting} from './setting-value.ts'

/** A context for reading and changing settings as the cluster port sees them, without a client. */
export function clusterPortContext(engine: CommandPort): Context {
  const c = nodeContext(engine)
  c.session.database = NO_DATABASE
  return c
}

export function namesOf(c: Context): readonly string[] {
  return [...LIVE.keys(), ...c.engine.host.settings.keys(), ...FIXED_SHOWN]
}

function settingOf(c: Context, name: string): Setting | undefined {
  return LIVE.get(name) ?? c.engine.host.settings.get(name) ?? FIXED.get(name)
}

export function isSetting(c: Context, name: string): boolean {
  return settingOf(c, name) !== undefined
}

export function scopeOf(c: Context, name: string): Scope {
  const setting = settingOf(c, name)
  return setting ? (setting.scope ?? 'stored') : 'fixed'
}

/** The values that differ on the standalone port. */
function standaloneValue({engine}: Context, name: string): string | undefined {
  if (name === 'databases') return String(engine.databases.count)
  if (name === 'port') return engine.host.facts().standalonePort?.toString()
  return name === 'cluster-enabled' ? 'no' : undefined
}

export function valueOf(c: Context, name: string): string | null {
  const own = c.database === null ? undefined : standaloneValue(c, name)
  return own ?? settingOf(c, name)?.get(c) ?? null
}

/** The present values of these settings. */
export function valuesOf(c: Context, assignments: readonly Assignment[]): Assignment[] {
  return assignments.map(([name]) => [name, valueOf(c, name) ?? ''])
}

export function failed(name: string, why: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${why}`
}

function change(c: Context, name: string, value: string): string | null {
  if (c.database !== null && standaloneValue(c, name) !== undefined) return "can't set immutable config"
  const setting = settingOf(c, name)
  return setting ? setting.set(value, c) : 'this version of kv has no such setting'
}

function restore(c: Context, before: readonly Assignment[]): void {
  for (const [name, value] of before.toReversed()) change(c, name, value)
}

/** All or nothing. Returns the client's error, or null. */
function changeAll(c: Context, assignments: readonly Assignment[]): string | null {
  const before = valuesOf(c, assignments)
  for (const [i, [name, value]] of assignments.entries()) {
    const error = change(c, name, value)
    if (error === null) continue
    restore(c, before.slice(0, i))
    return error.startsWith('ERR ') ? error : failed(name, error)
  }
  return null
}

/** Sets all of them on this node, or none. Returns the client's error, or null. */
export function applySettings(c: Context, assignments: readonly Assignment[]): string | null {
  const {engine} = c
  const error = changeAll(c, assignments)
  if (error !== null) return error
  if (assignments.some(([name]) => name === 'requirepass'))
    engine.cluster?.membership.password.note(engine.users.nodePassword !== '')
  // Evict only after all values are accepted: keys evicted for a limit that is then rolled back would be lost.
  if (engine.eviction.hasWork) engine.host.requestWork()
  return null
}

/** Sets them and sets them back. Returns the client's error, or the values as CONFIG GET would show them. */
export function trySettings(c: Context, assignments: readonly Assignment[]): string | Assignment[] {
  const before = valuesOf(c, assignments)
  const error = changeAll(c, assignments)
  if (error !== null) return error
  const after = valuesOf(c, assignments)
  restore(c, before)
  return after
}
