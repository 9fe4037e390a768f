/**
 * A session's connection to a node. No request of the client is sent before the handshake is answered, so none runs under another login or in another database:
 *
 *   dial -> [RESET] [PING] KVBATCH HELLO, the client's settings -> [MULTI -> the queued commands] -> ready
 *
 * When a session moves to a better node, the old connection stays open until the new one is ready. If the new one fails, say because the password has changed,
 * the session goes on with the old.
 */
import {encodeRequest} from '../../client/protocol/encoder.ts'
import {HELLO_REQUEST, parseHello} from '../../protocol/kvbatch.ts'
import {CONNECT_MS} from '../limits.ts'
import {turnsAway} from '../nodes/probe.ts'
import {MINUS, MULTI, PING, errorReply, lineText} from './replies.ts'
import {ReplyReader, type FrameSink} from './reply-reader.ts'
import type {Channel, ChannelListener, SessionHost} from '../host.ts'
import type {Endpoint} from '../nodes/node-list.ts'
import type {Conversation} from './conversation.ts'

/** While a node takes no batches, it is asked again this often. */
const HELLO_MS = 5_000
/** Ends the login that the proxy's certificate may have caused. */
const RESET = encodeRequest(['RESET'])
const PROTECTED = errorReply(
  'DENIED kv proxy accepts no client from another machine, because its node trusts the proxy and asks for no password. Give the user default a password, or start the proxy with --allow-open.',
)

export interface UplinkOwner extends FrameSink {
  /** `wasReady`: the handshake was over. `isCut`: the client has the beginning of a frame. `isByNode`: the node has closed the connection. */
  lost(endpoint: Endpoint, wasReady: boolean, isCut: boolean, isByNode: boolean): void
  /** A handshake is over. */
  connected(): void
}

class Link {
  readonly endpoint: Endpoint
  readonly channel: Channel
  readonly reader: ReplyReader
  readonly openedAtMs: number
  isShakingHands = true
  takesBatches = false
  stamp = 0
  helloAtMs = 0
  /** No further flight begins on it. */
  isSpent = false

  constructor(endpoint: Endpoint, channel: Channel, reader: ReplyReader, nowMs: number) {
    this.endpoint = endpoint
    this.channel = channel
    this.reader = reader
    this.openedAtMs = nowMs
    endpoint.sessionCount++
  }

  close(): void {
    this.reader.isStopped = true
    this.channel.destroy()
    this.endpoint.sessionCount--
  }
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
  /** For the replies to the proxy's own requests. Each gets the text of a simple string or an error. */
  #awaited: ((text: string, isError: boolean) => void)[] = []
  /** Replies that are due and of no use. */
  #skipCount = 0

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
    const {settings, client, subscriptions} = this.#talk
    this.#previous = this.link
    const channel = this.#host.connect(endpoint, this)
    this.link = new Link(endpoint, channel, new ReplyReader(this.#owner), clock.nowMs)
    this.#host.nodes.handshakes.begin()
    if (policy.hasCertificate) this.#ask(RESET, (text, isError) => isError && this.#fail(text))
    if (client.isRemote) this.#ask(PING, (text) => this.#checkProtection(text))
    this.#askHello()
    for (const request of [...settings.requests(), ...subscriptions.requests()])
      this.#ask(request, (text, isError) => isError && this.#refused(text))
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
    if (this.#skipCount > 0) return void this.#skipCount--
    const link = this.link!
    this.#awaited.shift()!(lineText(bytes, from, to), bytes[from] === MINUS)
    if (link !== this.link || this.isBusy || !link.isShakingHands) return
    link.isShakingHands = false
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
    else if (link.endpoint.isDead && nodes.hasGood) this.leave()
  }

  /** Gives the connection up, as if it were lost. */
  leave(isByNode = false): void {
    const {link} = this
    if (link === null) return
    this.#drop()
    if (this.link === null) this.#owner.lost(link.endpoint, !link.isShakingHands, link.reader.isStreaming, isByNode)
    this.#talk.owner.wake()
  }

  close(): void {
    this.#host.nodes.handshakes.forget(this.#talk.owner)
    while (this.link !== null) this.#drop()
  }

  receive(bytes: Buffer, length: number, channel: Channel): void {
    if (channel !== this.link?.channel) return
    this.heardAtMs = this.#host.clock.nowMs
    this.link.reader.read(bytes, length)
    this.#talk.owner.wake()
  }

  ended(channel: Channel): void {
    this.closed(channel)
  }

  closed(channel: Channel): void {
    if (channel === this.link?.channel) return this.leave(true)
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

  /** A node may let the proxy in for its address or its certificate, and so cannot keep a remote client out. `text`: the reply to PING before any login. */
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
    if (this.#previous === null)
      return this.#talk.owner.disconnect('login', `a node refuses its login or settings: ${error}`)
    this.isPinned = true
    this.leave()
  }

  /** Another node may do better. */
  #fail(error: string): void {
    this.#host.log.debug({node: this.link!.endpoint.name, error}, 'a node has turned a connection away')
    this.leave()
  }
}
