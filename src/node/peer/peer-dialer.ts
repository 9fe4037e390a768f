/**
 * Decides when to dial one peer. The node with the smaller id dials, and retries with a growing pause. The other node
 * waits a second longer each time and then dials too, in case only its own connections get through.
 *
 * After a reset both nodes dial at once, because a refused call tells the cluster that the peer's process has probably
 * ended.
 */
import {PEER_BACKOFF_MS_MIN} from '../../constants.ts'
import {PEER_BACKOFF_MS_MAX} from './limits.ts'
import type {Link} from './peer-link.ts'

/** The node with the larger id waits this long for the other node to dial, before it dials itself. */
const PEER_DIAL_DELAY_MS = 1_000

/**
 * The pauses before the calls after a reset. A dying process may close its port a moment after its connections, so one
 * call is not enough.
 */
const PROBE_DELAYS_MS = [0, 10, 40]

/** A node's id, and the address of its peer port. */
export interface PeerAddress {
  /** The node id: 40 hex digits. */
  readonly id: string
  readonly host: string
  readonly port: number
}

export class Dialer {
  readonly address: PeerAddress
  /** The reason for the last refusal, kept so that the same reason is logged as a warning only once. */
  lastReason = ''
  readonly #isSmaller: boolean
  readonly #dial: (address: PeerAddress) => Link
  #call: Link | null = null
  #timer: NodeJS.Timeout | null = null
  #backoffMs = PEER_BACKOFF_MS_MIN
  /** The incarnation whose connection was reset, and the delays before the remaining probe calls to it. */
  #probe: {readonly incarnation: string; readonly delaysMs: number[]} | null = null

  /** `isSmaller` is true if this node's id is smaller than the peer's, so that this node dials first. */
  constructor(address: PeerAddress, isSmaller: boolean, dial: (address: PeerAddress) => Link) {
    this.address = address
    this.#isSmaller = isSmaller
    this.#dial = dial
  }

  /** Makes the first call. */
  begin(): void {
    if (this.#isSmaller) this.#makeCall()
    else this.#schedule(waitForOther())
  }

  /**
   * Dials again after a pause, unless a call is scheduled or in progress. `openMs` is how long the lost connection was
   * open, or 0 if it never opened.
   */
  retry(openMs: number): void {
    if (this.#timer || this.#call) return
    // Reset the backoff only after a lasting connection, so that a peer that keeps disconnecting is dialled rarely.
    if (openMs > PEER_BACKOFF_MS_MAX) this.#backoffMs = PEER_BACKOFF_MS_MIN
    const probeMs = this.#probe?.delaysMs.shift()
    if (probeMs !== undefined) return this.#schedule(probeMs)
    this.#probe = null
    this.#schedule(this.#isSmaller ? this.#backoffMs * (0.5 + Math.random() / 2) : waitForOther())
    this.#backoffMs = Math.min(2 * this.#backoffMs, PEER_BACKOFF_MS_MAX)
  }

  /**
   * Like `retry`, but after a TCP reset it first dials quickly, to see if the process has ended. A short-lived
   * connection is not probed.
   */
  probe(incarnation: string, openMs: number): void {
    if (openMs > PEER_BACKOFF_MS_MAX) this.#probe = {incarnation, delaysMs: [...PROBE_DELAYS_MS]}
    this.retry(openMs)
  }

  /** Returns the incarnation that was being probed, or null. */
  endProbe(): string | null {
    const incarnation = this.#probe?.incarnation ?? null
    this.#probe = null
    return incarnation
  }

  /** Uses the longest backoff after a refusal, because a quick retry would be refused again. */
  slowDown(): void {
    this.#probe = null
    this.#backoffMs = PEER_BACKOFF_MS_MAX
  }

  /**
   * Stops dialling, because a connection is open, whichever side dialled it. A call that has already sent its hello is
   * left for the deciding node to keep or close.
   */
  rest(): void {
    this.#probe = null
    this.#stopTimer()
    if (this.#call?.state === 'connecting') this.#call.destroy()
  }

  /** Called when a call has ended, or has become the open connection. */
  finished(link: Link): void {
    if (this.#call === link) this.#call = null
  }

  /** Stops dialling permanently. */
  stop(): void {
    this.#stopTimer()
    const call = this.#call
    this.#call = null
    if (call && call.state !== 'open') call.destroyUnlessEnding()
  }

  #makeCall(): void {
    this.#call = this.#dial(this.address)
  }

  #schedule(delayMs: number): void {
    this.#timer = setTimeout(() => {
      this.#timer = null
      this.#makeCall()
    }, delayMs)
  }

  #stopTimer(): void {
    if (this.#timer) clearTimeout(this.#timer)
    this.#timer = null
  }
}

function waitForOther(): number {
  return PEER_DIAL_DELAY_MS * (1 + Math.random() / 4)
}
