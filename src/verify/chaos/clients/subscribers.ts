/**
 * The publishers and subscribers of a run, on an ordinary and a sharded channel. Each keeps its connection for as long
 * as it can, and then connects to any node or proxy. checker/messages.ts checks what arrives.
 *
 * On the cluster port a sharded channel lives on the master of its bucket, so its clients follow MOVED, and subscribe
 * again after `sunsubscribe`.
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import {replyText, type Push} from '../../../client/protocol/reply.ts'
import {parseMoved} from '../../../client/routing/slot-map.ts'
import {formatCount} from '../../../tools/text/units.ts'
import {DELIVERY_MS, MessageChecker} from '../../checker/messages.ts'
import {bucketOf} from '../../workload/databases.ts'
import {pause} from '../deadline.ts'
import {Dialler, errorsIn, type DiallerOptions, type Errand} from './dialler.ts'
import {Tally} from './tally.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Connection} from '../../../client/connection/connection.ts'
import type {Request} from '../../workload/types.ts'
import type {Check} from '../run-record.ts'

/** Each command has two clients, so that both proxies have one. */
const COMMANDS = ['SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE', 'PUBLISH', 'SPUBLISH'].flatMap((name) => [name, name])
const PUBLISHERS = COMMANDS.filter((name) => name.endsWith('PUBLISH')).length
/** Messages come on top of the run's rate of operations, as this share of it. */
const RATE_SHARE = 0.1
const PAUSE_MS_MAX = 50
const RECONNECT_MS = 50
/** The first this many wrong deliveries also become events, which the report shows next to the faults. */
const EVENTS_MAX = 50

export interface SubscribersOptions extends DiallerOptions {
  readonly addresses: () => readonly Address[]
  readonly prefix: string
  /** The run's operations per second. */
  readonly rate: number
  readonly random: Prng
  readonly now: () => number
  readonly event: (text: string) => void
}

/** One client on one connection. */
interface Visit extends Errand {
  readonly command: string
  readonly channel: string
  readonly address: Address
}

export class Subscribers {
  readonly #o: SubscribersOptions
  readonly #dialler: Dialler
  readonly #checker = new MessageChecker<Visit>()
  readonly #wrong = new Tally()
  #isStopped = false

  constructor(options: SubscribersOptions) {
    this.#o = options
    this.#dialler = new Dialler(options)
  }

  start(): void {
    for (const [i, command] of COMMANDS.entries()) void this.#work(command, i)
  }

  /** Complains of the messages that are overdue. */
  advance(): void {
    const nowMs = this.#o.now()
    for (const [text, {place}] of this.#checker.takeSkips(nowMs))
      this.#found(`${place.command} through ${formatAddress(place.address)}: message ${text} never arrived`)
    for (const [{text, publisher, sentMs, acknowledgedMs}, {place}] of this.#checker.takeMissed(nowMs)) {
      this.#o.complain?.({
        ...{kind: 'gap', commands: [publisher.place.command], text: `${place.command} missed message ${text}`},
        ...{addresses: [publisher.place.address, place.address], bucket: place.bucket},
        ...{waitedMs: acknowledgedMs - sentMs, agoMs: nowMs - acknowledgedMs},
      })
    }
  }

  /** Stops publishing, and waits for the last messages. */
  async finish(): Promise<void> {
    this.#isStopped = true
    await pause(DELIVERY_MS + PAUSE_MS_MAX)
    this.advance()
    this.close()
  }

  close(): void {
    this.#isStopped = true
    this.#dialler.close()
  }

  check(): Check {
    const what = 'subscribers get only published messages, in order, once and without a silent gap'
    const {acknowledged, received} = this.#checker
    if (this.#wrong.count > 0) return {what, result: 'wrong', detail: this.#wrong.describe('wrong message')}
    const detail = `${formatCount(acknowledged)} published, ${formatCount(received)} delivered`
    return {what, result: received > 0 ? 'ok' : 'missed', detail}
  }

  async #work(command: string, turn: number): Promise<void> {
    const {prefix, ports, random} = this.#o
    const isSharded = command === 'SPUBLISH' || command === 'SSUBSCRIBE'
    const channel = `${prefix}${isSharded ? 'sharded' : 'channel'}`
    const bucket = isSharded && !ports?.isStandalone ? bucketOf(channel) : null
    for (; !this.#isStopped; await pause(RECONNECT_MS)) {
      const addresses = this.#o.addresses()
      if (addresses.length === 0) continue
      const address = addresses[ports?.hasProxies ? turn % addresses.length : random.below(addresses.length)]!
      const moved = parseMoved(await this.#visit({command, channel, bucket, address}), address)
      if (moved && bucket !== null) await this.#visit({command, channel, bucket, address: moved.to, referrer: address})
    }
  }

  /** Resolves to the error that ended the visit, or ''. */
  #visit(visit: Visit): Promise<string> {
    return visit.command.endsWith('PUBLISH') ? this.#publish(visit) : this.#listen(visit)
  }

  async #publish(visit: Visit): Promise<string> {
    const {command, channel, address, bucket} = visit
    const {now, rate} = this.#o
    const connection = await this.#dialler.connect(address, visit)
    if (!connection) return ''
    const publisher = this.#checker.addPublisher(channel, visit)
    const pauseMs = Math.min(PAUSE_MS_MAX, (1000 * PUBLISHERS) / (RATE_SHARE * rate))
    for (; !this.#isStopped; await pause(pauseMs)) {
      const message = this.#checker.send(publisher, now())
      const error = await this.#ask(connection, {bucket}, [command, channel, message.text])
      if (error !== undefined) {
        this.#checker.abandon(message)
        return error
      }
      this.#checker.acknowledge(message, now())
    }
    return ''
  }

  async #listen(visit: Visit): Promise<string> {
    const {command, channel, address, bucket} = visit
    const subscription = this.#checker.subscribe(channel, visit)
    const onPush = (push: Push): void => {
      const kind = replyText(push[0]) ?? ''
      if (kind === 'sunsubscribe' && bucket !== null) connection?.close()
      const problem = kind.endsWith('message')
        ? this.#checker.receive(subscription, replyText(push.at(-1)) ?? '')
        : null
      if (problem !== null) this.#found(`${command} through ${formatAddress(address)}: ${problem}`)
    }
    const connection = await this.#dialler.connect(address, {...visit, isSubscriber: true}, {resp: 3, onPush})
    if (!connection) return ''
    const error = await this.#ask(connection, visit, [command, command === 'PSUBSCRIBE' ? `${channel}*` : channel])
    if (error !== undefined) return error
    this.#checker.confirm(subscription)
    await this.#dialler.closed(connection)
    this.#checker.unsubscribe(subscription)
    return ''
  }

  /** Resolves to undefined after a good reply. Otherwise it closes the connection, and resolves to the error. */
  async #ask(connection: Connection, errand: Errand, request: Request): Promise<string | undefined> {
    const [error] = await this.#dialler
      .ask(connection, errand, [request])
      .then(errorsIn, (loss: Error) => [loss.message])
    if (error !== undefined) connection.close()
    return error
  }

  get hasWrong(): boolean {
    return this.#wrong.count > 0
  }

  #found(text: string): void {
    this.#wrong.add(`at ${(this.#o.now() / 1000).toFixed(2)} s, ${text}`)
    if (this.#wrong.count <= EVENTS_MAX) this.#o.event(text)
  }
}
