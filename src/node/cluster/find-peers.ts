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
import {resolveAll} from './resolve-names.ts'
import type {PeerAddress} from '../peer/peer-net.ts'

const TIMEOUT_MS = 2_000

/** The members of a cluster, and its id. */
interface Found {
  readonly clusterId: string
  readonly peers: readonly PeerAddress[]
}

export interface Answer extends Found {
  /** Id of the node that answers. */
  readonly self: string
  /** Where it takes who asks to be; null: it knows no such node. */
  readonly askerAt: Address | null
  readonly isAdmitted: boolean
  /** Where it listens for peers, while it waits to be let in. */
  readonly waitsAt: PeerAddress | undefined
  /** Who asks was given up. */
  readonly knowsUsGone: boolean
  /** It has --bootstrap-expect, and no cluster yet. */
  readonly waiter: Waiter | undefined
}

export interface NoneFound {
  readonly problems: readonly string[]
  /** A node answered, but it is of another cluster than who asks. */
  readonly isElsewhere: boolean
  /** A node is there, but is loading, waits for its cluster, or did not answer in time. */
  readonly isSlow: boolean
  /** What to type next, if one that answered said so. */
  readonly hint: string
}

export type PeersFound = Found | NoneFound

/** Who asks: its id, and where it listens itself. */
export interface Asker {
  readonly id: string
  readonly host: string
  readonly port: number
  /** Its `--host`; `host` is what others are told. */
  readonly listensOn: string
  readonly access: NodeAccess
  /**
   * It belongs to nobody: only who is in a cluster itself can tell of one, and not who remembers the one that has
   * ended.
   */
  readonly isFree?: boolean
  /** The cluster that it is of and returns to; absent or empty: none. */
  readonly clusterId?: string
}

/**
 * Asks the named nodes, one after the other; the first that knows others than ourselves decides. Never rejects: a
 * problem is an answer.
 */
export async function findPeers(addresses: readonly Address[], self: Asker): Promise<PeersFound> {
  const problems: string[] = []
  let isElsewhere = false
  let isSlow = false
  let hint = ''
  for (const address of await resolveAll(addresses, self.listensOn)) {
    // We may not serve yet: asking ourselves would wait in vain.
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
      if (answer && peers.length > 0) return {clusterId: answer.clusterId, peers}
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

/** Asks all at once. `silent`: the addresses at which no node answers. Never rejects. */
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

/** None of the named nodes helps. */
export function noneToJoin({problems, isElsewhere, hint}: NoneFound): KvError {
  const usual = isElsewhere
    ? 'name a node of its own cluster with --join host:port, or give it another folder'
    : 'start that node first, or name a running node of the cluster with --join host:port'
  return new KvError('E_JOIN', `cannot join: ${problems.join('; ')}`, hint || usual)
}

/** A node that has left its cluster finds another one at the addresses that it remembers. */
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
 * Has its cluster gone on without this node, as a person decided (core/cluster/survivor.ts)? Not if others that it
 * knows are in a cluster with it: then that one is alive after all. Asks all at once; never rejects.
 */
export async function isGivenUp(addresses: readonly Address[], self: Asker): Promise<boolean> {
  const {answers: found} = await askOthers(addresses, self)
  return found.some(({knowsUsGone}) => knowsUsGone) && !found.some((one) => one.isAdmitted && !one.knowsUsGone)
}

/** The cluster turned this node away; `why`: '' if it said nothing. */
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

/** The members of the cluster that the node there is in, or why there is no answer, or none that helps. */
export async function ask(address: Address, self: Asker, timeoutMs = TIMEOUT_MS): Promise<Answer | Error> {
  const {access, isFree = false} = self
  try {
    const {reply, ends} = await askNode(address, ['CLUSTER', 'PEERS'], access, timeoutMs)
    if (isError(reply) && reply.text.startsWith('LOADING')) return new StillLoading('still reads its data from disk')
    if (saysStandalone(reply)) return new Error('is a standalone port of Redis or an older kv: name a cluster port')
    const said = isError(reply) ? null : parsePeers(replyText(reply) ?? '', self.id)
    if (!said) return new Error('answers, but is not a kv node')
    requireReach(ends, self, address, said.ownHost)
    return isFree && !said.isAdmitted ? {...said, peers: []} : said
  } catch (error) {
    return error as Error
  }
}

/**
 * Nodes on different machines must not be known as 127.0.0.1 or the like, as one is that listens there, or on every
 * address and was told no other: each would look for the others on its own machine. `itsHost`: how the one that was
 * asked is known. Errors: E_ADDRESS, with the flag that is missing.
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

/** What CLUSTER PEERS says (core/commands/cluster/cluster-state.ts); null for what is nothing of the kind. */
function parsePeers(text: string, asker: string): (Answer & {readonly ownHost: string}) | null {
  type Field = 'members' | 'clusterId' | 'isAdmitted' | 'self' | 'givenUp' | 'waitsAt' | 'waiter'
  let said: Partial<Record<Field, unknown>> | null
  try {
    said = JSON.parse(text) as typeof said
  } catch {
    return null
  }
  if (!Array.isArray(said?.members)) return null
  const peers = said.members.flatMap(peerIn)
  const clusterId = typeof said.clusterId === 'string' ? said.clusterId : ''
  const ownHost = peers.find(({id}) => id === said.self)?.host ?? ''
  const line = said.members.find((member: {id?: unknown} | null) => member?.id === asker) as Address | undefined
  const known = {self: String(said.self), askerAt: line ? {host: line.host, port: line.port} : null}
  const knowsUsGone = Array.isArray(said.givenUp) && said.givenUp.includes(asker)
  return {
    clusterId,
    peers,
    isAdmitted: said.isAdmitted === true,
    ownHost,
    knowsUsGone,
    waitsAt: peerIn(said.waitsAt)[0],
    waiter: isWaiter(said.waiter) ? said.waiter : undefined,
    ...known,
  }
}

/** One, or none. */
function peerIn(member: unknown): PeerAddress[] {
  const {id, peerHost: host, peerPort: port} = (member ?? {}) as Record<string, unknown>
  return typeof id === 'string' && typeof host === 'string' && typeof port === 'number' ? [{id, host, port}] : []
}
