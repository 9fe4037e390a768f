/**
 * One connection that subscribes to some of a subscription's channels, and reconnects until the subscription is closed.
 */
import {KvError} from '../../errors.ts'
import {Deadline} from '../routing/deadline.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {callLimitMs, type CallOptions} from '../options.ts'
import {replyText, type Push} from '../protocol/reply.ts'
import {CLIENT_PING_INTERVAL_MS, CLIENT_REDIRECTS_MAX} from '../limits.ts'
import {backoffMs, classify, isHopeless, noNodeServes} from '../routing/retry.ts'
import type {Connection} from '../connection/connection.ts'
import type {Router} from '../routing/router.ts'
import type {SubscriptionEvent} from './events.ts'

/**
 * The prefix of SUBSCRIBE and of the push names: none for plain channels, `p` for patterns, `s` for sharded channels.
 */
export type ChannelKind = '' | 'p' | 's'

export class SubscriptionLine {
  readonly #router: Router
  readonly #kind: ChannelKind
  readonly #names: readonly string[]
  readonly #bucket: number
  readonly #deliver: (event: SubscriptionEvent) => void
  #connection: Connection | undefined
  /** The timer of the pause before the next try, and a function that ends the pause early. */
  #timer: NodeJS.Timeout | undefined
  #endPause: (() => void) | undefined
  #ping: NodeJS.Timeout | undefined
  #isClosed = false

  /** `bucket` is the common bucket of sharded channels, or -1 for other kinds. */
  constructor(
    router: Router,
    kind: ChannelKind,
    names: readonly string[],
    bucket: number,
    deliver: (event: SubscriptionEvent) => void,
  ) {
    this.#router = router
    this.#kind = kind
    this.#names = names
    this.#bucket = bucket
    this.#deliver = deliver
  }

  /**
   * Resolves when the node has confirmed the subscription. Errors: E_TIMEOUT, E_INTERRUPTED, E_REPLY, E_AUTH,
   * E_CLOSED_UNSENT.
   */
  async open(options: CallOptions): Promise<void> {
    const limitMs = callLimitMs(options, this.#router.settings)
    const deadline = new Deadline('The subscription', limitMs, options.signal)
    try {
      await deadline.race(this.#connect((error) => (deadline.lastError = error)))
    } finally {
      deadline.release()
    }
  }

  close(): void {
    this.#isClosed = true
    clearInterval(this.#ping)
    this.#endPause?.()
    void this.#connection?.goodbye()
  }

  /** Retries until the node confirms the subscription. Errors: those that a retry cannot fix. */
  async #connect(onFailure: (error: KvError) => void): Promise<void> {
    for (let delays = 0; !this.#isClosed;) {
      try {
        return await this.#tryOnce()
      } catch (error) {
        if (!(error instanceof KvError) || isFinal(error)) throw error
        onFailure(error)
        if (classify(error) === 'redirected' && ++delays < CLIENT_REDIRECTS_MAX) continue
        this.#router.refreshSoon()
        await this.#pause(backoffMs(this.#router.settings.backoff, delays++))
      }
    }
    throw new ClientError('E_CLOSED_UNSENT', 'none', 'The subscription is closed.')
  }

  async #tryOnce(): Promise<void> {
    const link = this.#router.linkFor(this.#bucket)
    if (!link) throw noNodeServes(this.#bucket)
    const own: {connection?: Connection; isEnded?: boolean} = {}
    // The node may end the subscription in the same chunk in which it confirms it.
    const ended = (why?: string): void => {
      own.isEnded = true
      this.#lost(own.connection, why)
      own.connection?.close()
    }
    const connection = await link.openOwn({
      onPush: (push) => this.#takePush(push, ended),
      onClose: (error) => ended(error?.message),
    })
    own.connection = connection
    try {
      await connection.subscribe([`${this.#kind}SUBSCRIBE`.toUpperCase(), ...this.#names])
    } catch (error) {
      connection.close()
      if (error instanceof ReplyError) this.#router.topology.learnFrom(error, connection)
      throw error
    }
    if (own.isEnded) throw new ClientError('E_CONNECT', 'none', `${link.name} ended the subscription at once.`)
    if (this.#isClosed) return connection.close()
    this.#connection = connection
    this.#ping = setInterval(() => this.#lookAfter(connection), CLIENT_PING_INTERVAL_MS)
  }

  /** Pings the node. A subscriber sends nothing else, so it would not notice a node that has silently vanished. */
  #lookAfter(connection: Connection): void {
    connection.send(['PING']).catch(() => connection.close())
  }

  #lost(connection: Connection | undefined, why = 'the node did not answer'): void {
    if (connection === undefined || connection !== this.#connection) return
    this.#connection = undefined
    clearInterval(this.#ping)
    if (this.#isClosed) return
    this.#router.refreshSoon()
    const listens = (): void => void this.#deliver({type: 'gap', reason: 'lost', detail: why})
    // Retry until the subscription is closed, even after final errors such as a changed password.
    const again = (): void => {
      this.#connect(() => undefined).then(listens, () => void (this.#isClosed || this.#pause(1_000).then(again)))
    }
    void this.#pause(this.#router.settings.backoff.baseMs * Math.random()).then(again)
  }

  #takePush(push: Push, ended: (why: string) => void): void {
    const [name, ...rest] = push
    const kind = replyText(name)
    // The bucket has moved: its new master takes subscriptions.
    if (kind === 'sunsubscribe') return ended('the bucket of the channel moved to another node')
    if (kind === `${this.#kind}message`) this.#takeMessage(rest)
  }

  #takeMessage(rest: Push): void {
    const [pattern, channel, payload] = this.#kind === 'p' ? rest : [undefined, ...rest]
    const bytes = Buffer.isBuffer(payload) ? payload : Buffer.from(replyText(payload) ?? '')
    this.#deliver({
      type: 'message',
      channel: replyText(channel) ?? '',
      message: bytes.toString(),
      bytes,
      pattern: replyText(pattern),
    })
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(this.#timer)
        this.#endPause = undefined
        resolve()
      }
      this.#timer = setTimeout(end, ms)
      this.#endPause = end
    })
  }
}

function isFinal(error: KvError): boolean {
  if (error instanceof ReplyError) return classify(error) === 'final'
  return isHopeless(error) || error.code === 'E_USAGE'
}
