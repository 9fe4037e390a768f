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

/** The node with the larger id leaves dialling to the other one for so long. */
const PEER_DIAL_DELAY_MS = 1_000

/**
 * The pauses before the calls after a reset. A dying process may close its port a moment after its connections, so one
 * call is not enough.
 */
const PROBE_DELAYS_MS = [0, 10, 40]

/** A node and where it listens for its peers. */
export interface PeerAddress {
  /** 40 hex. */
  readonly id: string
  readonly host: string
  readonly port: number
}

export class Dialer {
  readonly address: PeerAddress
  /** Why the last call was turned away; a log says it once. */
  lastReason = ''
  readonly #isSmaller: boolean
  readonly #dial: (address: PeerAddress) => Link
  #call: Link | null = null
  #timer: NodeJS.Timeout | null = null
  #backoffMs = PEER_BACKOFF_MS_MIN
  /** The process whose connection was reset, and the pauses before the calls to it that are left. */
  #probe: {readonly incarnation: string; readonly delaysMs: number[]} | null = null

  /** `isSmaller`: our id is smaller than that of the peer. */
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
   * The connection was lost after so long, or never came up (0): calls again after a pause, unless that is under way.
   */
  retry(openMs: number): void {
    if (this.#timer || this.#call) return
    // Who talks and breaks off at once is dialled as seldom as one who does not answer.
    if (openMs > PEER_BACKOFF_MS_MAX) this.#backoffMs = PEER_BACKOFF_MS_MIN
    const probeMs = this.#probe?.delaysMs.shift()
    if (probeMs !== undefined) return this.#schedule(probeMs)
    this.#probe = null
    this.#schedule(this.#isSmaller ? this.#backoffMs * (0.5 + Math.random() / 2) : waitForOther())
    this.#backoffMs = Math.min(2 * this.#backoffMs, PEER_BACKOFF_MS_MAX)
  }

  /** As `retry`, after a reset of the connection with this process. A peer that keeps breaking off is not probed. */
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

  /** Whom we do not suit we do not suit 50 ms later either. */
  slowDown(): void {
    this.#probe = null
    this.#backoffMs = PEER_BACKOFF_MS_MAX
  }

  /**
   * A connection is there, by whoever's call: no more calls. One that has said hello already is left to whoever
   * decides.
   */
  rest(): void {
    this.#probe = null
    this.#stopTimer()
    if (this.#call?.state === 'connecting') this.#call.destroy()
  }

  /** The call came to its end, or became the connection. */
  finished(link: Link): void {
    if (this.#call === link) this.#call = null
  }

  /** Never calls again. */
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
