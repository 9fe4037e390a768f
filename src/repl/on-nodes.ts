/** Where `on NODE` and `on all` send a command, and where MONITOR and subscriptions listen. */
import type {Address} from '../base/address.ts'
import type {PortSession} from '../cli/exec/session/port-session.ts'
import type {Request} from '../cli/exec/session/request.ts'
import type {Session} from '../cli/exec/session/session.ts'

export interface NodeTargets {
  readonly port: PortSession
  readonly addresses: readonly Address[]
}

/**
 * `node` is undefined for `on all`. The command goes to cluster ports, because only those answer for a single node. But
 * if a database is selected, a command that changes or reads its keys goes to that database, and only once. Errors:
 * those of `Session.checkFlush`.
 */
export async function nodeTargets(session: Session, node: Address | undefined, request: Request): Promise<NodeTargets> {
  const {ports} = session
  await session.look()
  const member = node && ports.memberAt(node)
  const usesKeys = request.keys.length > 0 || request.name === 'FLUSHDB' || request.name.startsWith('FT.')
  const isOfDatabase = typeof session.choice === 'number' && usesKeys
  const isStandalone = node && (member ? node.port === member.standalonePort : ports.given.isStandalone)
  if (isOfDatabase || (isStandalone && (usesKeys || !member))) {
    const port = (await ports.of('standalone')) ?? ports.given
    return {port, addresses: [(member ? ports.addressOf(member, 'standalone') : node) ?? port.home]}
  }
  if (request.name === 'FLUSHDB') await session.checkFlush(true)
  const port = await session.clusterPorts()
  if (node) return {port, addresses: [(member && !port.isStandalone && ports.addressOf(member, 'cluster')) || node]}
  await port.look()
  return {port, addresses: port.masters}
}

/** MONITOR listens to every master, unless a database is selected. Errors: those of `Session.portFor`. */
export async function streamTargets(session: Session, request: Request): Promise<NodeTargets> {
  await session.look()
  const isOfAll = request.name === 'MONITOR' && typeof session.choice !== 'number'
  const port = await (isOfAll ? session.clusterPorts() : session.portFor(request))
  return {port, addresses: isOfAll ? port.masters : [port.ownerOf(request.keys[0])]}
}
