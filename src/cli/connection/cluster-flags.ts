/** The flags of the commands that manage a cluster, and how to repeat them in a suggested next command. */
import {Flags} from '@oclif/core'
import type {Address} from '../../base/address.ts'
import {DEFAULT_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {accessFlagsOf, chosenContext, type Context} from './contexts.ts'
import {serverHere} from './local-server.ts'
import {shellAddress, shellQuote} from '../../tools/text/shell-quote.ts'
import {problemsOf} from '../check/cluster-check.ts'
import {byCause} from '../check/root-cause.ts'
import type {ClusterState} from '../../tools/cluster/cluster-state.ts'
import type {ConnectFlags} from './connect.ts'
import {accessFlags, connectFlags} from '../framework/flags.ts'
import type {Asked, Problem} from '../check/problem.ts'

const DEFAULT_NODE = `127.0.0.1:${DEFAULT_PORT}`
const ACCESS_VALUES = ['user', 'password-file', 'ca', 'cert', 'cert-key'] as const

/** As `connectFlags`, but any number of nodes may be named. */
export const clusterFlags = {
  ...connectFlags,
  node: Flags.string({
    char: 'n',
    env: 'KV_NODE',
    default: DEFAULT_NODE,
    helpValue: 'host:port,...',
    description: 'Any node of the cluster. Given a comma-separated list, kv uses the first that answers.',
  }),
}

/** The folder of the data log, if `node` names the `kv start` that runs here and it has one. */
export function localLogDir({node}: ConnectFlags): string | undefined {
  const server = serverHere()
  return server?.node === node ? server.logDir : undefined
}

/** `address` is that of the node that answered. */
function askedOf(flags: ConnectFlags, address: Address): Asked {
  const {node, context} = flags
  const current = process.env['KV_NODE'] || (contextNamed(process.env['KV_CONTEXT'])?.node ?? DEFAULT_NODE)
  if (node === current) return {address, nodeFlag: '', logDir: localLogDir(flags)}
  const isOfContext = context !== undefined && contextNamed(context)?.node === node
  return {address, nodeFlag: isOfContext ? ` --context ${shellQuote(context)}` : ` --node ${shellAddress(address)}`}
}

/** The problems that a node's state shows. Their suggested commands log in the same way as this one did. */
export function problemsFor(state: ClusterState, flags: ConnectFlags, address: Address): Problem[] {
  return byCause(problemsOf(state, askedOf(flags, address))).map((problem) => withAccess(problem, flags))
}

/**
 * Adds the user, password file and certificates to a problem's command, unless it would find them in the environment or
 * in a context.
 */
export function withAccess(problem: Problem, flags: ConnectFlags): Problem {
  const {command} = problem
  if (/^kv \w+ start /.test(command) || !command.startsWith('kv ')) return problem
  const {env} = process
  const namesContext = command.includes(' --context ')
  const namesNode = command.includes(' --node ') || (!namesContext && !!env['KV_NODE'])
  const context = namesNode ? null : contextNamed(namesContext ? flags.context : env['KV_CONTEXT'])
  const known = context ? accessFlagsOf(context) : {}
  const words = ACCESS_VALUES.flatMap((name) => {
    const [value, variable] = [flags[name], accessFlags[name].env]
    const isFound = value === ((variable && env[variable]) || known[name])
    return !value || isFound ? [] : [` --${name} ${shellQuote(value)}`]
  })
  if (flags.tls && !flags.ca && !known.tls && !env['KV_TLS']) words.push(' --tls')
  // For `kv exec` the flags go before the data command, because everything after it is data.
  return {...problem, command: command.replace(/(?<=^kv exec)|$/, () => words.join(''))}
}

/** Returns null if the context is missing or unreadable, because a user who named a node does not need it. */
function contextNamed(name: string | undefined): Context | null {
  try {
    return chosenContext(name)
  } catch (error) {
    if (error instanceof KvError) return null
    throw error
  }
}
