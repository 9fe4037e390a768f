/**
 * A session's connection to a node. No request of the client is sent before the handshake is answered, so none runs
 * under another login or in another database:
 *
 *   dial -> [RESET] [PING] HELLO, ATTACH, settings, [subscriptions, REPLAY] -> [MULTI -> the queued commands] -> ready
 *
 * When a session moves to a better node, the old connection stays open until the new one is ready. If the new one
 * fails, say because the password has changed, the session goes on with the old.
 */
import {encodeRequest} from '../../client/protocol/encoder.ts'
import {HELLO_REQUEST, parseHello} from '../../protocol/kvbatch.ts'
import {DATABASE_PATIENCE_MS} from '../../constants.ts'
import {NOTICE_START, type Entry, type Replay} from '../../protocol/proxy-talk.ts'
import {CONNECT_MS} from '../limits.ts'
import {turnsAway} from '../nodes/probe.ts'
import {Link} from './link.ts'
import {MINUS, MULTI, PING, errorReply, lineText, startsWith} from './replies.ts'
import {ReplyReader, type FrameSink} from './reply-reader.ts'
import type {Channel, ChannelListener, SessionHost} from '../host.ts'
import type {Endpoint} from '../nodes/node-list.ts'
import type {Conversation} from './conversation.ts'

/** While a node takes no batches, it is asked again this often. */
const HELLO_MS = 5_000
/** A message may be under way between two nodes for so long after its reply. */
const DELIVERY_MS = 2_000
/** Ends the login that the proxy's certificate may have caused. */
const RESET = encodeRequest(['RESET'])
const PROTECTED = errorReply(
  'DENIED kv proxy accepts no client from another machine, because its node trusts the proxy and asks for no password. Give the user default a password, or start the proxy with --allow-open.',
)

/** `left`: the proxy gave the connection up. `closed`: it broke. `goodbye`: its node stops, and has said so. */
export type LossCause = 'left' | 'closed' | 'goodbye'

export interface UplinkOwner extends FrameSink {
  lost(link: Link, cause: LossCause): void
  /** A handshake is over. */
  connected(): void
}

export class Uplink implements ChannelListener {
  link: Link | null = null
  /** Whether the nodes ask a remote client for a login; null: none has said yet. */
  needsLogin: boolean | null = null
  /** The last move has failed at a setting, and so would the next. */
  isPinned = false
  heardAtMs = 0
  readonly #host: SessionHost
  readonly #talk: Conversation
  readonly #owner: UplinkOwner
  #previous: Link | null = null
  /** The handshake under way began beside a working connection. */
  #isMove = false
  /** The token of the last connection that was ready, and whether its node has said goodbye. */
  #lastToken = ''
  #hadGoodbye = false
  /** For the replies to the proxy's own requests. Each gets the text of a simple string or an error. */
  #awaited: ((text: string, isError: boolean) => void)[] = []
  /** Replies that are due and of no use. */
  #skipCount = 0
  /** How often a node at `maxclients` has turned the new client away; null once a node has taken it. */
  #fullCount: number | null = 0

  constructor(host: SessionHost, talk: Conversation, owner: UplinkOwner) {
    this.#talk = talk
    this.#host = host
    this.#owner = owner
  }

  /** The next reply is not for the client. */
  get isBusy(): boolean {
    return this.#skipCount > 0 || this.#awaited.length > 0
  }

  open(endpoint: Endpoint): void {
    const {policy, clock} = this.#host
    const {settings, client} = this.#talk
    this.#previous = this.link
    this.#isMove = this.link !== null
    const channel = this.#host.tunnelTo(endpoint)?.connect(client.address, this) ?? this.#host.connect(endpoint, this)
    const link = (this.link = new Link(endpoint, channel, new ReplyReader(this.#owner), clock.nowMs))
    this.#host.nodes.handshakes.begin()
    if (policy.hasCertificate) this.#ask(RESET, (text, isError) => isError && this.#fail(text))
    if (client.isRemote) this.#ask(PING, (text) => this.#checkProtection(text))
    this.#askHello()
    if (endpoint.status !== null) this.#attach(link)
    for (const [i, request] of settings.requests().entries()) {
      const isLogin = i === 0 && settings.hasLogin
      this.#ask(request, (text, isError) => isError && !(isLogin && link.entry === 'resumed') && this.#refused(text))
    }
    this.#subscribe(link)
  }

  #attach(link: Link): void {
    const {settings} = this.#talk
    const isMove = (this.#isMove || this.#hadGoodbye) && this.#host.clock.nowMs - this.heardAtMs < DELIVERY_MS
    link.token = this.#host.newToken()
    const args = [link.token, this.#lastToken, Buffer.from(settings.user, 'latin1'), isMove ? '1' : '0']
    this.#ask(encodeRequest(['KVBATCH', 'ATTACH', ...args]), (text, isError) => {
      // Behind a shared address the probe may have reached a newer node than this connection.
      if (isError) return
      link.entry = text as Entry
      if (settings.hasLogin) return
      if (link.entry !== 'locked') settings.wasLetIn = true
      else if (settings.wasLetIn) this.#refused('NOAUTH the user default has got a password')
    })
  }

  #subscribe({endpoint}: Link): void {
    const {subscriptions, cursor, owner} = this.#talk
    const requests = subscriptions.requests()
    for (const request of requests) this.#ask(request, (text, isError) => isError && this.#refused(text))
    const replay = cursor.resume(requests.length > 0 && endpoint.status !== null)
    if (replay === null) return void (requests.length > 0 && this.#talk.noteGap())
    this.#ask(replay, (text) => {
      cursor.replayBegins()
      // In planned work no gap is silent, whatever the policy.
      if (this.#hadGoodbye && (text as Replay) === 'gap') owner.disconnect('gap', 'its next node lacks messages')
      else if (!this.#hadGoodbye || (text as Replay) !== 'complete') this.#talk.noteGap()
    })
  }

  /** Brings the connection up to date. False: replies to that are due first. Nothing of the client may be in flight. */
  prepare(): boolean {
    const {transaction} = this.#talk
    const link = this.link!
    if (this.isBusy) return false
    if (transaction.atNode === 'nothing') {
      // Had it failed, the commands behind it would run at once.
      this.#ask(MULTI, (text, isError) => isError && this.#refused(text))
      transaction.atNode = 'multi'
    } else if (transaction.atNode === 'multi') this.#skipCount = transaction.repeat(link.channel)
    return !this.isBusy
  }

  /** False: the node is being asked whether it takes batches now. */
  isHelloCurrent(): boolean {
    const link = this.link!
    if (link.takesBatches || this.#host.clock.nowMs - link.helloAtMs < HELLO_MS) return true
    this.#askHello()
    return false
  }

  stopBatches(): void {
    this.link!.takesBatches = false
    this.link!.helloAtMs = this.#host.clock.nowMs
  }

  skip(count: number): void {
    this.#skipCount += count
  }

  /** Takes a reply while `isBusy`. */
  take(bytes: Buffer, from: number, to: number): void {
    if (this.#skipCount > 0) {
      this.#skipCount--
      // A node that refuses a repeated command for this reason would abort the transaction.
      if (startsWith(bytes, from, to, '-LOADING')) this.#fail(lineText(bytes, from, to))
      return
    }
    const link = this.link!
    this.#awaited.shift()!(lineText(bytes, from, to), bytes[from] === MINUS)
    if (link !== this.link || this.isBusy || !link.isShakingHands) return
    link.isShakingHands = this.isPinned = this.#hadGoodbye = false
    if (this.#lastToken !== '') this.#talk.flight.generation++
    this.#lastToken = link.token
    this.#fullCount = null
    this.#host.nodes.handshakes.end()
    if (this.#previous !== null) this.#host.counts.moves++
    this.#previous?.close()
    this.#previous = null
    this.#owner.connected()
  }

  tick(): void {
    const {link} = this
    if (link === null) return
    const {clock, nodes} = this.#host
    if (link.isShakingHands && clock.nowMs - link.openedAtMs > CONNECT_MS) this.leave()
    else if (link.endpoint.isDead && nodes.hasGood && !this.#waitsForBusy(link)) this.leave()
    else if (link.endpoint.missesMaster && nodes.hasGood && this.#canRepeat(link)) this.leave()
  }

  /** True if requests are in flight, and another node could answer them instead. */
  #canRepeat({reader}: Link): boolean {
    const {queue, flight, subscriptions} = this.#talk
    return queue.sentCount > 0 && !flight.isRisky && !subscriptions.isActive && !reader.isStreaming
  }

  /** While the cluster waits for a busy node, leaving it would only make an outcome unknown. */
  #waitsForBusy({endpoint}: Link): boolean {
    return endpoint.state !== 'down' && this.#talk.flight.isRisky && this.#host.nodes.patienceMs > DATABASE_PATIENCE_MS
  }

  /** Gives the connection up, as if it were lost. */
  leave(cause: LossCause = 'left'): void {
    const {link} = this
    if (link === null) return
    this.#drop()
    if (!link.isShakingHands) this.#hadGoodbye = cause === 'goodbye'
    if (this.link === null) this.#owner.lost(link, cause)
    this.#talk.owner.wake()
  }

  close(): void {
    this.#host.nodes.handshakes.forget(this.#talk.owner)
    while (this.link !== null) this.#drop()
  }

  receive(bytes: Buffer, length: number, channel: Channel): void {
    // The previous connection has no request in flight, so only notices come on it.
    if (channel === this.#previous?.channel && bytes.subarray(0, length).includes(`${NOTICE_START}closed`))
      return this.#talk.owner.cutOff('by_node', 'its node has closed it')
    if (channel !== this.link?.channel) return
    this.heardAtMs = this.#host.clock.nowMs
    this.link.reader.read(bytes, length)
    this.#talk.owner.wake()
  }

  ended(channel: Channel): void {
    this.closed(channel)
  }

  closed(channel: Channel): void {
    if (channel === this.link?.channel) return this.leave('closed')
    this.#previous?.close()
    this.#previous = null
  }

  #drop(): void {
    if (this.link!.isShakingHands) this.#host.nodes.handshakes.end()
    this.link!.close()
    this.link = this.#previous
    this.#previous = null
    this.#awaited = []
    this.#skipCount = 0
  }

  #ask(request: Buffer, then: (text: string, isError: boolean) => void): void {
    this.#awaited.push(then)
    this.link!.channel.write(request, 0, request.length)
  }

  #askHello(): void {
    const link = this.link!
    link.helloAtMs = this.#host.clock.nowMs
    this.#ask(HELLO_REQUEST, (text, isError) => {
      // Any other error is that of a node before 0.8.
      if (isError) return void ((text.startsWith('LOADING') || turnsAway(text)) && this.#fail(text))
      const hello = parseHello(text)
      link.takesBatches = hello.state === 'on'
      link.stamp = hello.stamp
      if (hello.state === 'passing') this.#host.nodes.hello = hello
    })
  }

  /**
   * A node may let the proxy in for its address or its certificate, and so cannot keep a remote client out. `text`: the
   * reply to PING before any login.
   */
  #checkProtection(text: string): void {
    if (turnsAway(text) || text.startsWith('LOADING')) return this.#fail(text)
    this.needsLogin = text.startsWith('NOAUTH')
    if (this.needsLogin || this.#host.policy.allowsOpen) return
    if (!this.link!.channel.isLocal && !this.#host.policy.hasCertificate) return
    if (this.#previous !== null) return this.#refused(text)
    this.#talk.owner.disconnect('refused', 'it is on another machine, and the node needs no password', PROTECTED)
  }

  #refused(error: string): void {
    if (/^(LOADING|CLUSTERDOWN)/.test(error)) return this.#fail(error)
    if (!this.#isMove) return this.#talk.owner.disconnect('login', `a node refuses its login or settings: ${error}`)
    this.isPinned = true
    this.leave()
  }

  /** Another node may do better. */
  #fail(error: string): void {
    this.#host.log.debug({node: this.link!.endpoint.name, error}, 'a node has turned a connection away')
    const tries = this.#fullCount !== null && error.startsWith('ERR max number of clients') ? ++this.#fullCount : 0
    // Every second try goes to the master of the database.
    if (tries >= 2 * this.#host.nodes.endpoints.size)
      return this.#talk.owner.disconnect('refused', 'all nodes have reached maxclients', errorReply(error))
    this.leave()
  }
}
