/**
 * A client's WATCH and open MULTI. The queued commands are kept until EXEC, because they must be sent again on a new
 * connection. A WATCH cannot be repeated, because its keys may have changed in between.
 */
import {TRANSACTION_BYTES_MAX} from '../../constants.ts'
import {ReplyScanner} from '../../resp/reply-scanner.ts'
import {hasEffect, usesDatabase, type Kind} from '../commands/kinds.ts'
import {MINUS, SPOILER} from './replies.ts'
import type {Channel} from '../host.ts'
import type {QueuedRequest} from './request-queue.ts'
import type {Settings} from './settings.ts'

const STAR = 42
const LF = 10
/** The approximate memory overhead of a kept request, on top of its bytes. */
const REQUEST_BYTES = 128

export class Transaction {
  /** True once the client has received a successful reply to MULTI. */
  isOpen = false
  /** True if a queued command was refused, so that EXEC must fail. */
  isSpoiled = false
  /** True if a command was certainly refused in every attempt, including any attempt whose replies were lost. */
  isAlwaysSpoiled = false
  /** A watch is `held` by the client's node, unless it is on a lane (lane-watch.ts). */
  watch: 'none' | 'held' | 'on a lane' | 'lost' = 'none'
  /** How much of the open transaction has been sent on the current node connection. */
  atNode: 'nothing' | 'multi' | 'all' = 'all'
  /** True if a queued command is a setting, so that the reply to EXEC must be inspected. */
  hasSettings = false
  /** These three flags summarize the commands that were queued or sent since MULTI. */
  usesDatabase = false
  hasEffect = false
  onlyPublishes = true
  #queued: QueuedRequest[] = []
  #bytes = 0

  /** True if the node connection has an open MULTI or a WATCH, which a new connection would lack. */
  get isUnderWay(): boolean {
    return this.isOpen || this.watch !== 'none'
  }

  get bytes(): number {
    return this.isSpoiled ? 0 : this.#bytes
  }

  /** True if a watch on a lane must move before the client's node gets such a request. A setting closes all lanes. */
  needsWatchAtNode(kind: Kind): boolean {
    return this.watch === 'on a lane' && (kind === 'multi' || kind === 'watch' || kind === 'setting')
  }

  note(kind: Kind): void {
    this.usesDatabase ||= kind !== 'watch' && usesDatabase(kind)
    this.hasEffect ||= hasEffect(kind)
    this.onlyPublishes &&= kind === 'publish' || !(hasEffect(kind) || usesDatabase(kind))
  }

  keep(request: QueuedRequest): void {
    this.note(request.kind)
    this.#bytes += request.length + REQUEST_BYTES
    if (this.isSpoiled || this.#bytes > TRANSACTION_BYTES_MAX) return this.spoil()
    this.#queued.push(request)
    this.hasSettings ||= request.kind === 'setting'
  }

  spoil(): void {
    this.isSpoiled = true
    this.#queued = []
  }

  /** Called when the node no longer has the client's watches and queued commands, as after a lost connection. */
  lose(): void {
    if (this.watch !== 'none') this.watch = 'lost'
    if (this.isOpen) this.atNode = 'nothing'
  }

  /** Sends the queued commands again, and returns their number. */
  repeat(channel: Channel): number {
    this.atNode = 'all'
    if (this.isSpoiled) channel.write(SPOILER, 0, SPOILER.length)
    for (const request of this.#queued) request.writeTo(channel)
    return this.isSpoiled ? 1 : this.#queued.length
  }

  /** Applies the queued setting commands that succeeded, according to the complete reply to EXEC. */
  applySettings(settings: Settings, bytes: Buffer, from: number, to: number): void {
    if (!this.hasSettings || bytes[from] !== STAR || bytes[from + 1] === MINUS) return
    const scanner = new ReplyScanner()
    let at = bytes.indexOf(LF, from) + 1
    for (const {kind, command, words} of this.#queued) {
      if (at < 0 || at >= to) return
      if (kind === 'setting' && bytes[at] !== MINUS) settings.apply(command.name, words!)
      at = scanner.endOfReply(bytes, at, to)
    }
  }

  end(): void {
    this.isOpen = this.isSpoiled = this.isAlwaysSpoiled = this.hasSettings = this.usesDatabase = this.hasEffect = false
    this.onlyPublishes = true
    this.watch = 'none'
    this.atNode = 'all'
    this.#queued = []
    this.#bytes = 0
  }
}
