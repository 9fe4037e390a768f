/**
 * The node's half of its configuration. The command line (cli/config/) reads the file and turns most directives into
 * options; what needs the engine is checked and applied here. A node does that before it takes a port or loads data, so
 * a mistake leaves nothing half applied.
 */
import {NO_FACTS} from '../cluster/cluster-facts.ts'
import {mainName} from '../../protocol/settings.ts'
import {FIXED} from '../../core/commands/server/config/config-fixed.ts'
import {LIVE} from '../../core/commands/server/config/config-live.ts'
import {reportSettings} from '../../core/commands/server/config/config-operator.ts'
import {applySettings, clusterPortContext} from '../../core/commands/server/config/config-table.ts'
import {Engine} from '../../core/engine.ts'
import {KvError} from '../../errors.ts'
import {ClientServer, type ServerParts} from '../clients/server.ts'
import {clockOf} from '../cluster/node-clock.ts'
import {EngineHost, type HostParts} from '../engine-host.ts'
import {SILENT_LOG, type NodeLog} from '../log.ts'
import {beginProtection, requireProtected} from '../security/protection.ts'
import {beginUsers} from '../security/startup-access.ts'
import {PROCESS_SETTINGS} from '../settings.ts'
import {Certificates} from '../tls/certificates.ts'
import {newNodeId} from './data-dir.ts'
import type {KnownSettings, NodeOptions} from '../options.ts'

export function knownSettings(): KnownSettings {
  return {changeable: [...LIVE.keys(), ...PROCESS_SETTINGS], fixed: [...FIXED.keys()]}
}

/** Applies the configured settings. Call it after the engine has its first users. Errors: E_CONFIG. */
export function applyConfiguration(engine: Engine, options: NodeOptions): void {
  const {settings = [], origins = {}, hasFile = false} = options.configuration ?? {}
  const c = clusterPortContext(engine)
  beginProtection(engine, options)
  for (const {name, value, origin} of settings) {
    const error = applySettings(c, [[name, value]])
    if (error === null) continue
    throw new KvError('E_CONFIG', `${origin}: ${name}: ${error.replace(/^ERR (CONFIG SET failed \(.*?\) - )?/, '')}`)
  }
  requireProtected(engine, options)
  const ofSettings = settings.map(({name, origin}) => [mainName(name), origin] as const)
  engine.settings.begin(new Map([...Object.entries(origins), ...ofSettings]), hasFile)
  if (options.fsync !== undefined) engine.settings.startValues.set('appendfsync', options.fsync)
}

/** Checks what a start would check before it touches a port or the data dir. Errors: E_CONFIG, E_USAGE, E_TLS. */
export function checkOptions(options: NodeOptions): void {
  const certificates = Certificates.of(options, SILENT_LOG)
  const host = new EngineHost(options, SILENT_LOG)
  const engine = new Engine({nodeId: newNodeId(), seed: 0, now: Date.now()}, host)
  // Applying settings needs only these parts of a node, so the others are left out.
  const parts = {engine, clock: clockOf(engine, new Set()), certificates} as ServerParts
  const server = new ClientServer(parts, options, SILENT_LOG)
  host.connect({server, saver: null} as HostParts)
  beginUsers(engine, options, {facts: NO_FACTS, state: null}, SILENT_LOG)
  applyConfiguration(engine, options)
}

/** Warns of local settings that the cluster's values override: an operator expects an edit of the file to apply. */
export function warnOfOverrides(engine: Engine, log: NodeLog): void {
  if (!engine.cluster?.isAdmitted) return
  for (const {name, value, source, origin, overridden} of reportSettings(engine)) {
    if (source !== 'cluster' || overridden === undefined) continue
    const cure = name === 'appendfsync' ? `kv cluster fsync ${overridden}` : `kv config unset ${name}`
    log.warn(
      {setting: name, value, overridden, origin},
      `the cluster's value of ${name} overrides the one from ${origin}: to use that one, run ${cure}`,
    )
  }
}
