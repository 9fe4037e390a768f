/**
 * The wait of a node with `--bootstrap-expect`, before it creates or joins a cluster. bootstrap-rule.ts has the rule.
 *
 * Nothing here times out. A node that cannot tell whether a cluster exists keeps asking, and reports in its log and its
 * replies what it waits for.
 */
import {randomBytes} from 'node:crypto'
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../base/address.ts'
import {BootstrapRule, type Sighting} from '../../core/cluster/membership/bootstrap-rule.ts'
import type {Stored} from './cluster-facts.ts'
import {ask, type Asker} from './find-peers.ts'
import {resolveAll} from './resolve-names.ts'
import {WaitLog} from './start-wait.ts'
import type {Engine} from '../../core/engine.ts'
import type {BootstrapWait} from '../../core/execution/ports.ts'
import type {ClientServer} from '../clients/server.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'
import type {Certificates} from '../tls/certificates.ts'
import type {ClusterDriver} from './cluster-driver.ts'

/** The pause between rounds starts short, and doubles while nothing changes. */
const PAUSE_MS_MIN = 25
const PAUSE_MS_MAX = 1_000

/** True if the node must wait as `--bootstrap-expect` requires. A member does not: it returns to its own cluster. */
export function mustBootstrap({bootstrapExpect, join = []}: NodeOptions, {state, facts}: Stored): boolean {
  return bootstrapExpect !== undefined && join.length > 0 && (state === null || facts.hasLeft)
}

interface Parts {
  readonly engine: Engine
  readonly server: ClientServer
  readonly driver: ClusterDriver
  readonly certificates: Certificates | null
}

/**
 * Resolves when the driver knows which nodes to join, or that this node creates the cluster. Clients get LOADING from
 * now until the node serves.
 */
export async function awaitCluster(
  {engine, server, driver, certificates}: Parts,
  {bootstrapExpect, join = [], isVoterOnly, host, injectedBugs}: NodeOptions,
  {state, facts, isBound}: Stored,
  announced: Address,
  log: NodeLog,
): Promise<void> {
  const asker = {id: engine.nodeId, ...announced, listensOn: host, access: {users: engine.users, certificates}}
  const canCreate = state === null && !isVoterOnly
  const rule = new BootstrapRule({process: randomBytes(8).toString('hex'), expects: bootstrapExpect!, canCreate})
  rule.ignoresMemories = injectedBugs?.has('second-cluster') ?? false
  const waiting = (reason: string): BootstrapWait => (isBound ? {reason} : {waiter: rule.self, reason})
  // Also ask the stored addresses: the cluster that this node has left may still run on nodes that --join omits.
  const addresses = [...new Map([...join, ...facts.addresses].map((one) => [formatAddress(one), one])).values()]
  const waitLog = new WaitLog(log)
  let pauseMs = PAUSE_MS_MIN
  engine.isReading = true
  engine.bootstrap = waiting('looking for the other nodes')
  server.open()
  for (;;) {
    const targets = await resolveAll(addresses, host)
    const decision = rule.decide(await Promise.all(targets.map((target) => look(target, asker))))
    if (decision.action !== 'wait') {
      engine.bootstrap = null
      if (decision.action === 'join') return driver.membership.chooseJoin([decision.member, ...join])
      log.info({expected: bootstrapExpect}, 'no node has a cluster: this node creates it')
      return driver.membership.chooseJoin([])
    }
    if (waitLog.note(decision.reason)) pauseMs = PAUSE_MS_MIN
    engine.bootstrap = waiting(decision.reason)
    await sleep(pauseMs)
    pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)
  }
}

async function look(target: Address, asker: Asker): Promise<Sighting<Address>> {
  const answer = await ask(target, asker)
  const name = formatAddress(target)
  if (answer instanceof Error) {
    const {hint, code} = answer as Error & {hint?: string; code?: string}
    const advice = hint && code !== 'E_CONNECT' ? ` (${hint})` : ''
    return {problem: `${name}: ${answer.message.replace(/\.$/, '')}${advice}`}
  }
  if (answer.waiter) return {waiter: answer.waiter}
  if (answer.isAdmitted) return {member: target}
  return {problem: `${name} belongs to a cluster that has no majority now`, remembers: true}
}
