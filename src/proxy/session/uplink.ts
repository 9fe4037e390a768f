/**
 * A session's connection to a node. No request of the client is sent before the handshake is answered, so none runs
 * under another login or in another database:
 *
 *   dial -> [RESET] [PING] HELLO, ATTACH, settings, [subscriptions, REPLAY] -> [MULTI -> the queued commands] -> ready
 *
 * When a session moves to a better node, the old connection stays open until the new one is ready. If the new one
 * fails, say because the password has changed, the session goes on with the old.
 */
import {HELLO_REQUEST, parseHello} from '../../protocol/kvbatch.ts'
import {DATABASE_PATIENCE_MS} from '../../constants.ts'
import {MOVE, NOTICE_START, type Entry, type Replay} from '../../protocol/proxy-talk.ts'
import {CONNECT_MS} from '../limits.ts'
import {turnsAway} from '../nodes/probe.ts'
import {Link} from './link.ts'
import {MINUS, MULTI, PING, errorReply, lineText, startsWith} from './replies.ts'
import {ReplyReader, type FrameSink} from './reply-reader.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import type {Channel, ChannelListener, SessionHost} from '../host.ts'
import type {Endpoint} from '../nodes/node-list.ts'
import type {Conversation} from './conversation.ts'

/** While a node does not accept batches, KVBATCH HELLO is repeated at this interval. */
const HELLO_MS = 5_000
/** A published message may still be in transit between two nodes for this long after PUBLISH was answered. */
const DELIVERY_MS = 2_000
/** A subscriber has a gap once this many nodes in a row have lacked messages for it. */
const REPLAY_TRIES = 3
/** Sent to undo the automatic login that the proxy's certificate may have caused. */
const RESET = encodeRequest(['RESET'])
const PROTECTED = errorReply(
  'DENIED kv proxy accepts no client from another machine, because its node trusts the proxy and asks for no password. Give the user default a password, or start the proxy with --allow-open.',
)

/**
 * `left`: the proxy abandoned the connection. `closed`: it broke. `goodbye`: its node announced that it is stopping.
 */
export type LossCause = 'left' | 'closed' | 'goodbye'

export interface UplinkOwner extends FrameSink {
  lost(link: Link, cause: LossCause): void
  /** Called when a new connection has completed its handshake. */
  connected(): void
}

export class Uplink implements ChannelListener {
  link: Link | null = null
  /** Whether the nodes require a login from a remote client. Null until a node's reply has shown that. */
  needsLogin: boolean | null = null
  /** True if the last move failed because a node refused a setting. The next would fail too, so the session stays. */
  isPinned = false
  heardAtMs = 0
  readonly #host: SessionHost
  readonly #talk: Conversation
  readonly #owner: UplinkOwner
  #previous: Link | null = null
  /** True if the current handshake began while the previous connection still worked. */
  #isMove = false
  /** The token of the last connection that completed its handshake, and whether its node sent a goodbye notice. */
  #lastToken = ''
  #hadGoodbye = false
  /** Callbacks for the replies to the proxy's own requests. Each gets the text of a simple string or an error. */
  #awaited: ((text: string, isError: boolean) => void)[] = []
  /** The number of upcoming replies to discard. */
  #skipCount = 0
  /** How many nodes in a row have lacked messages for this subscriber. */
  #gapCount = 0
  /** How often a node at `maxclients` has rejected this new client. Null once a node has accepted it. */
  #fullCount: number | null = 0

  constructor(host: SessionHost, talk: Conversation, owner: UplinkOwner) {
    this.#talk = talk
    this.#host = host
    this.#owner = owner
  }

  /** True if the next reply is for the proxy itself, and not for the client. */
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
    const subscribing = this.#talk.subscriptions.requests()
    if (endpoint.status !== null) this.#attach(link, subscribing.length > 0)
    for (const [i, request] of settings.requests().entries()) {
      const isLogin = i === 0 && settings.hasLogin
      this.#ask(request, (text, isError) => isError && !(isLogin && link.entry === 'resumed') && this.#refused(text))
    }
    this.#subscribe(link, subscribing)
  }

  #attach(link: Link, isSubscriber: boolean): void {
    const {settings} = this.#talk
    const isMove = (this.#isMove || this.#hadGoodbye) && this.#host.clock.nowMs - this.heardAtMs < DELIVERY_MS
    const move = this.#hadGoodbye && isSubscriber ? MOVE.withSubscriptions : isMove ? MOVE.plain : MOVE.none
    link.token = this.#host.newToken()
    const args = [link.token, this.#lastToken, Buffer.from(settings.user, 'latin1'), move]
    this.#ask(encodeRequest(['KVBATCH', 'ATTACH', ...args]), (text, isError) => {
      // Tolerate a node without ATTACH: at a shared address, the probe may have reached a newer node than this one.
      if (isError) return
      link.entry = text as Entry
      if (settings.hasLogin) return
      if (link.entry !== 'locked') settings.wasLetIn = true
      else if (settings.wasLetIn) this.#refused('NOAUTH the user default has got a password')
    })
  }

  #subscribe({endpoint}: Link, requests: readonly Buffer[]): void {
    const {cursor, owner} = this.#talk
    for (const request of requests) this.#ask(request, (text, isError) => isError && this.#refused(text))
    const replay = cursor.resume(requests.length > 0 && endpoint.status !== null)
    if (replay === null)
      return void (requests.length > 0 && (this.#hadGoodbye || cursor.isReliable) && this.#talk.noteGap())
    this.#ask(replay, (text) => {
      const isComplete = (text as Replay) === 'complete'
      // A node that has just started lacks messages that the others still have.
      if (!isComplete && cursor.isReliable && this.#hasOtherNode(endpoint) && ++this.#gapCount < REPLAY_TRIES)
        return this.leave()
      this.#gapCount = 0
      cursor.replayBegins()
      // After a planned stop, a gap always disconnects the subscriber, whatever the policy, so that it is not silent.
      if (this.#hadGoodbye && (text as Replay) === 'gap') owner.disconnect('gap', 'its next node lacks messages')
      else if (!isComplete && (this.#hadGoodbye || cursor.isReliable)) this.#talk.noteGap()
    })
  }

  #hasOtherNode(endpoint: Endpoint): boolean {
    return this.#host.nodes.endpoints.values().some((one) => one.isGood && (one !== endpoint || one.nodeCount !== 1))
  }

  /**
   * Restores an open transaction on the connection. Returns false while replies to the proxy's own requests are due. No
   * request of the client may be in flight.
   */
  prepare(): boolean {
    const {transaction} = this.#talk
    const link = this.link!
    if (this.isBusy) return false
    if (transaction.atNode === 'nothing') {
      // Send MULTI alone and await its reply. If it failed, the queued commands after it would run at once.
      this.#ask(MULTI, (text, isError) => isError && this.#refused(text))
      transaction.atNode = 'multi'
    } else if (transaction.atNode === 'multi') this.#skipCount = transaction.repeat(link.channel)
    return !this.isBusy
  }

  /** Returns false after sending a new KVBATCH HELLO, to check whether the node accepts batches by now. */
  isHelloCurrent(): boolean {
    const link = this.link!
    if (link.takesBatches || this.#host.clock.nowMs - link.helloAtMs < HELLO_MS) return true
    this.#askHello()
    return false
  }

  /**
   * Sends WATCH requests that a lane has answered. A hand-back of EXEC would lose them, so its batch must not have an
   * old stamp or tag. No request of the client may be in flight.
   */
  watch(requests: readonly Buffer[], done: (isWatching: boolean) => void): void {
    let [owed, isWatching] = [requests.length, true]
    this.#host.nodes.tags.set(this.#talk.settings.database, SPREAD_TAG)
    this.#askHello()
    for (const request of requests)
      this.#ask(request, (_, isError) => {
        isWatching &&= !isError
        if (--owed === 0) done(isWatching)
      })
  }

  stopBatches(): void {
    this.link!.takesBatches = false
    this.link!.helloAtMs = this.#host.clock.nowMs
  }

  skip(count: number): void {
    this.#skipCount += count
  }

  /** Handles a reply to one of the proxy's own requests, while `isBusy` is true. */
  take(bytes: Buffer, from: number, to: number): void {
    if (this.#skipCount > 0) {
      this.#skipCount--
      // A node that answers LOADING to a repeated command would abort the transaction, so try another node.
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
    else if (link.endpoint.isCutOff && nodes.hasGood && (this.#canRepeat(link) || this.#canResubscribe(link)))
      this.leave()
  }

  /** True if the client is a subscriber that another node could serve without a gap. */
  #canResubscribe({reader}: Link): boolean {
    const {flight, subscriptions, cursor} = this.#talk
    return (
      subscriptions.isActive && subscriptions.canResume && cursor.isReliable && !flight.isRisky && !reader.isStreaming
    )
  }

  /** True if requests are in flight, and another node could answer them instead. */
  #canRepeat({reader}: Link): boolean {
    const {queue, flight, subscriptions} = this.#talk
    return queue.sentCount > 0 && !flight.isRisky && !subscriptions.isActive && !reader.isStreaming
  }

  /**
   * True if the session should stay while the cluster waits for this busy node: leaving would make an outcome unknown.
   */
  #waitsForBusy({endpoint}: Link): boolean {
    return endpoint.state !== 'down' && this.#talk.flight.isRisky && this.#host.nodes.patienceMs > DATABASE_PATIENCE_MS
  }

  /** Abandons the connection, and handles that like a lost one. */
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
      if (isError) return this.#fail(text)
      const hello = parseHello(text)
      link.takesBatches = hello.state === 'on'
      link.stamp = hello.stamp
      if (hello.state === 'passing') this.#host.nodes.hello = hello
    })
  }

  /**
   * Disconnects a remote client if the node needs no password. The node may trust the proxy's address or certificate,
   * and so cannot keep that client out itself. `text` is the reply to a PING before any login.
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

  /** Leaves a node that has rejected the connection, so that the session tries another. */
  #fail(error: string): void {
    this.#host.log.debug({node: this.link!.endpoint.name, error}, 'a node has turned a connection away')
    const tries = this.#fullCount !== null && error.startsWith('ERR max number of clients') ? ++this.#fullCount : 0
    // Allow two tries per node, because every second try goes to the master of the database.
    if (tries >= 2 * this.#host.nodes.endpoints.size)
      return this.#talk.owner.disconnect('refused', 'all nodes have reached maxclients', errorReply(error))
    this.leave()
  }
}
