/**
 * A joining node's first step. It asks the given addresses, on their client port, whether they are kv nodes and which
 * peers they have.
 */
import {formatAddress, isLoopback, unmapped, type Address} from '../../base/address.ts'
import type {Connection} from '../../client/connection/connection.ts'
import {NoAnswer} from '../../client/connection/socket.ts'
import {isError, replyText} from '../../client/protocol/reply.ts'
import {saysStandalone} from '../../client/routing/slot-map.ts'
import {GIVEN_UP} from '../../core/cluster/map/lineage.ts'
import {NEEDS_PASSWORD} from '../../core/cluster/map/password.ts'
import {KvError} from '../../errors.ts'
import {askNode, type NodeAccess} from './ask-node.ts'
import {isWaiter, type Waiter} from '../../core/cluster/membership/bootstrap-rule.ts'
import {resolveAll, type Target} from './resolve-names.ts'
import type {PeerAddress} from '../peer/peer-net.ts'

const TIMEOUT_MS = 2_000

/** The members of a cluster, and its id. */
interface Found {
  readonly clusterId: string
  readonly peers: readonly PeerAddress[]
}

export interface Answer extends Found {
  /** The address that was asked. */
  readonly from: Target
  /** The feature level in the answering node's map. Undefined if that node runs 0.9 or older. */
  readonly level: number | undefined
  /** Id of the node that answers. */
  readonly self: string
  /** The asking node's address in the answering node's map, or null if that map has no such member. */
  readonly askerAt: Address | null
  readonly isAdmitted: boolean
  /** The answering node's current peer address, if it gave one. */
  readonly ownAddress: PeerAddress | undefined
  /** True if the answering node's cluster has given up the asking node. */
  readonly knowsUsGone: boolean
  /** Present if the answering node runs with --bootstrap-expect and has no cluster yet. */
  readonly waiter: Waiter | undefined
}

export interface NoneFound {
  readonly problems: readonly string[]
  /** True if a node answered that belongs to a different cluster than the asking node. */
  readonly isElsewhere: boolean
  /** True if a node was reached, but is loading, waits for its cluster, or did not answer in time. */
  readonly isSlow: boolean
  /** Advice for the operator, taken from the first error that had any. Otherwise ''. */
  readonly hint: string
}

export type PeersFound = Answer | NoneFound

/** The node that asks for peers: its id, address and credentials. */
export interface Asker {
  readonly id: string
  readonly host: string
  readonly port: number
  /** The node's `--host`, which it binds to. The field `host` is the address that it announces. */
  readonly listensOn: string
  readonly access: NodeAccess
  /**
   * True if the asking node belongs to no cluster. It then accepts peers only from an admitted member, and not from a
   * node that merely remembers a cluster that has ended.
   */
  readonly isFree?: boolean
  /** The cluster that the asking node is a member of and returns to. Absent or '' if there is none. */
  readonly clusterId?: string
}

/**
 * Asks the addresses in turn, and returns the first answer that lists a peer other than this node. Never rejects:
 * failures are returned in `problems`.
 */
export async function findPeers(addresses: readonly Address[], self: Asker): Promise<PeersFound> {
  const problems: string[] = []
  let isElsewhere = false
  let isSlow = false
  let hint = ''
  for (const address of await resolveAll(addresses, self.listensOn)) {
    // Skip this node's own address: it may not serve yet, so the request would time out.
    const isSelf = address.host === self.host && address.port === self.port
    const answer = isSelf ? null : await ask(address, self)
    if (answer instanceof Error) {
      isSlow ||= isOfSlowNode(answer)
      if (answer instanceof KvError && answer.code !== 'E_CONNECT') hint ||= answer.hint ?? ''
      problems.push(`${formatAddress(address)}: ${answer.message}`)
    } else if (answer && isForeign(answer, self)) {
      isElsewhere = true
      problems.push(
        `${formatAddress(address)}: it belongs to cluster ${answer.clusterId}, and this folder to ${self.clusterId}`,
      )
    } else {
      const peers = answer?.peers.filter(({id}) => id !== self.id) ?? []
      if (answer && peers.length > 0) return {...answer, peers}
      const isWaiting = answer?.peers.length === 0
      isSlow ||= isWaiting
      problems.push(`${formatAddress(address)} ${isWaiting ? 'waits for other nodes itself' : 'is this node itself'}`)
    }
  }
  return {problems, isElsewhere, isSlow, hint}
}

class StillLoading extends Error {}

function isOfSlowNode(error: Error): boolean {
  const isLate = error instanceof KvError && error.code === 'E_TIMEOUT'
  return isLate || error instanceof NoAnswer || error instanceof StillLoading
}

/** Asks all addresses in parallel. `silent` lists those at which no node answers. Never rejects. */
export async function askOthers(
  addresses: readonly Address[],
  self: Asker,
): Promise<{answers: Answer[]; silent: Address[]}> {
  const targets = await resolveAll(addresses, self.listensOn)
  const others = targets.filter(({host, port}) => host !== self.host || port !== self.port)
  const results = await Promise.all(others.map((address) => ask(address, self)))
  return {
    answers: results.filter((result): result is Answer => !(result instanceof Error)),
    silent: others.filter((_, i) => results[i] instanceof Error && !(results[i] instanceof StillLoading)),
  }
}

function isForeign({clusterId: its}: Found, {clusterId: own = ''}: Asker): boolean {
  return own !== '' && its !== '' && its !== own
}

/** Builds the error for when none of the given addresses leads to a cluster that this node can join. */
export function noneToJoin({problems, isElsewhere, hint}: NoneFound): KvError {
  const usual = isElsewhere
    ? 'name a node of its own cluster with --join host:port, or give it another folder'
    : 'start that node first, or name a running node of the cluster with --join host:port'
  return new KvError('E_JOIN', `cannot join: ${problems.join('; ')}`, hint || usual)
}

/** Builds the error for a node that has left its cluster, and finds a different cluster at the stored addresses. */
export function replacedCluster(own: string, found: string): KvError {
  return new KvError(
    'E_JOIN',
    `cannot join: this data dir belongs to cluster ${own.slice(0, 8)}, but its nodes' addresses now have cluster ${found.slice(0, 8)}`,
    'a node there may have started without its data dir: stop it, and start it with the right one. If the old cluster is gone for good, move this data dir away and start again',
  )
}

const GIVEN_UP_HINT =
  'its data dir is older than that. Start it with another --data-dir and --join host:port: it gets its data from the others'

/**
 * True if an operator has recovered the cluster without this node (core/cluster/survivor.ts). False if any admitted
 * node has not given this node up, because the original cluster is then still alive. Asks all addresses in parallel,
 * and never rejects.
 */
export async function isGivenUp(addresses: readonly Address[], self: Asker): Promise<boolean> {
  const {answers: found} = await askOthers(addresses, self)
  return found.some(({knowsUsGone}) => knowsUsGone) && !found.some((one) => one.isAdmitted && !one.knowsUsGone)
}

/** Builds the error for a node that was not admitted. `why` is the cluster's reason, or '' if it did not answer. */
export function notLetIn(why: string): KvError {
  const reason = why || 'the cluster did not answer in time'
  if (reason === GIVEN_UP) return new KvError('E_JOIN', `not let in: ${reason}`, GIVEN_UP_HINT)
  const hint = reason.includes('secret')
    ? 'nodes of one cluster need the same --secret-file'
    : /certificate|TLS/.test(reason)
      ? 'nodes of one cluster need certificates from the same CA: --tls-cert, --tls-key, --tls-ca'
      : reason === NEEDS_PASSWORD
        ? 'start it with --password-file; a cluster forgets its password with CONFIG SET requirepass "" on a node that runs'
        : 'see `kv cluster status` on a node of that cluster'
  return new KvError('E_JOIN', `not let in: ${reason}`, hint)
}

/** Asks the node at `address` for its cluster's members. Resolves to an Error if there is no usable answer. */
export async function ask(address: Target, self: Asker, timeoutMs = TIMEOUT_MS): Promise<Answer | Error> {
  const {access, isFree = false} = self
  try {
    const {reply, ends} = await askNode(address, ['CLUSTER', 'PEERS'], access, timeoutMs)
    if (isError(reply) && reply.text.startsWith('LOADING')) return new StillLoading('still reads its data from disk')
    if (saysStandalone(reply)) return new Error('is a standalone port of Redis or an older kv: name a cluster port')
    const said = isError(reply) ? null : parsePeers(replyText(reply) ?? '', self.id)
    if (!said) return new Error('answers, but is not a kv node')
    requireReach(ends, self, address, said.ownHost)
    return {...said, from: address, ...(isFree && !said.isAdmitted && {peers: []})}
  } catch (error) {
    return error as Error
  }
}

/**
 * Checks that two nodes on different machines do not announce a loopback address, at which each would look for the
 * other on its own machine. A node announces one if it listens on it, or listens on all addresses without --announce.
 * `itsHost` is the host that the asked node announces. Errors: E_ADDRESS, which names the missing flag.
 */
export function requireReach(
  {local, remote}: Connection['ends'],
  self: Pick<Asker, 'host' | 'listensOn'>,
  asked: Address,
  itsHost: string,
): void {
  if (local === remote || isLoopback(remote)) return
  const problem = (whose: string, host: string, fix: string): KvError =>
    new KvError(
      'E_ADDRESS',
      `${whose} is known to others as ${host}, which cannot be reached from another machine.`,
      fix,
    )
  const flag = isLoopback(self.listensOn) ? '--host' : '--announce'
  if (isLoopback(self.host)) throw problem('this node', self.host, `start it with ${flag} ${unmapped(local)}`)
  if (isLoopback(itsHost)) throw problem('it', itsHost, `start ${formatAddress(asked)} with --announce ${asked.host}`)
}

/** Parses the reply of CLUSTER PEERS (core/commands/cluster/cluster-state.ts). Returns null for any other text. */
function parsePeers(text: string, asker: string): (Omit<Answer, 'from'> & {readonly ownHost: string}) | null {
  type Field = 'members' | 'clusterId' | 'level' | 'isAdmitted' | 'self' | 'givenUp' | 'waitsAt' | 'waiter'
  let said: Partial<Record<Field, unknown>> | null
  try {
    said = JSON.parse(text) as typeof said
  } catch {
    return null
  }
  if (!Array.isArray(said?.members)) return null
  const peers = said.members.flatMap(peerIn)
  const clusterId = typeof said.clusterId === 'string' ? said.clusterId : ''
  const inMap = peers.find(({id}) => id === said.self)
  const isAdmitted = said.isAdmitted === true
  const line = said.members.find((member: {id?: unknown} | null) => member?.id === asker) as Address | undefined
  const known = {self: String(said.self), askerAt: line ? {host: line.host, port: line.port} : null}
  const knowsUsGone = Array.isArray(said.givenUp) && said.givenUp.includes(asker)
  return {
    clusterId,
    level: typeof said.level === 'number' ? said.level : undefined,
    peers,
    isAdmitted,
    ownHost: inMap?.host ?? '',
    knowsUsGone,
    // Until a node is admitted, the map has the address of its previous incarnation.
    ownAddress: isAdmitted ? inMap : peerIn(said.waitsAt)[0],
    waiter: isWaiter(said.waiter) ? said.waiter : undefined,
    ...known,
  }
}

/** Returns the member's peer address as a list of one, or an empty list if the fields are missing. */
function peerIn(member: unknown): PeerAddress[] {
  const {id, peerHost: host, peerPort: port} = (member ?? {}) as Record<string, unknown>
  return typeof id === 'string' && typeof host === 'string' && typeof port === 'number' ? [{id, host, port}] : []
}
