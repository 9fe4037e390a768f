/** Each flag of `kv node start` has an environment variable: `--max-memory` is KV_MAX_MEMORY. */
import {editDistance, nearest} from '../../base/suggest.ts'
import {KvError} from '../../errors.ts'
import {parseSwitch} from './config-file.ts'
import type {FlagShapes, Given} from './file-values.ts'

const PREFIX = 'KV_'
/**
 * For a service named kv, Kubernetes sets KV_PORT=tcp://10.0.0.1:7379 in every pod. For kv-sentinel it sets
 * KV_SENTINEL_PORT.
 */
const SERVICE_LINK = /^(tcp|udp|sctp):\/\//
/** The variables that configure no node, and that the nodes of the demo and the tester inherit. */
const INHERITED = /^KV_(COMMAND|DEBUG|PLANT|ALLOW_PLANTS|FAULTS|FAULT_LOG|CHAOS_\w+|TESTS?_\w+)$/
/** A name that is further from a flag is taken to be another program's. */
const TYPO_DISTANCE_MAX = 2

export function variableOf(flag: string): string {
  return PREFIX + flag.toUpperCase().replaceAll('-', '_')
}

/** By flag. An empty variable counts as unset. Errors: E_USAGE. */
export function readVariables(shapes: FlagShapes, env: NodeJS.ProcessEnv): Map<string, Given> {
  const given = new Map<string, Given>()
  for (const [flag, {type, multiple}] of Object.entries(shapes)) {
    const origin = variableOf(flag)
    const text = textOf(env, origin)
    if (text === '') continue
    if (type === 'option') given.set(flag, {values: multiple ? text.split(',') : [text], origin})
    else if (parseSwitch(text) === undefined) throw new KvError('E_USAGE', `${origin} must be yes or no.`)
    else given.set(flag, {values: [parseSwitch(text) ? 'yes' : 'no'], origin})
  }
  return given
}

/** An environment file from Windows leaves a carriage return behind the value. */
function textOf(env: NodeJS.ProcessEnv, name: string): string {
  const text = env[name]?.trim() ?? ''
  return SERVICE_LINK.test(text) ? '' : text
}

/** A sentence for each variable that looks like a misspelled one of ours. */
export function misspelledVariables(shapes: FlagShapes, env: NodeJS.ProcessEnv): string[] {
  const known = [...Object.keys(shapes), 'password', 'node'].map((flag) => variableOf(flag).slice(PREFIX.length))
  return Object.keys(env).flatMap((variable) => {
    const name = variable.slice(PREFIX.length)
    if (!variable.startsWith(PREFIX) || known.includes(name) || textOf(env, variable) === '') return []
    if (name === 'REQUIREPASS') return [`${variable} has no effect. Did you mean KV_PASSWORD?`]
    const near = nearest(name, known)
    const isTypo = near !== undefined && editDistance(name, near) <= TYPO_DISTANCE_MAX
    return isTypo ? [`${variable} has no effect. Did you mean ${PREFIX}${near}?`] : []
  })
}

/**
 * The environment for a throw-away node. With the user's KV_JOIN or KV_CONFIG it would become part of a real cluster.
 */
export function withoutNodeVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith(PREFIX) || INHERITED.test(name)))
}
