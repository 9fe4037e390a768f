/**
 * Keeps the subscribers of `kv proxy` ready to continue on another node (protocol/proxy-talk.ts).
 *
 * Their cursors must also follow the messages of other channels. The next node could otherwise not tell a quiet channel
 * from one whose messages have left its history.
 *
 * Any client can ask for a replay, so a subscriber gets a *proof* of its subscriptions and of a cursor at which it had
 * them. A node replays nothing from before that cursor. A proof is a hash with a key that only the nodes know.
 */
import {shortHash} from '../../../base/native/sha1.ts'
import {formatCursor, parseCursor, type Cursor} from '../../../protocol/message-ids.ts'
import {noticeOf} from '../../../protocol/proxy-talk.ts'
import type {Host} from '../host.ts'
import type {Session} from '../session/session.ts'

const PROOF_CHARS = 22
const DIGEST_BYTES = 6
const DIGEST_LIMIT = 2 ** (8 * DIGEST_BYTES)

export class ProxiedSubscribers {
  readonly #host: Pick<Host, 'push'>
  readonly #cursor: () => Cursor
  /** For each subscriber, the sum of the keyed hashes of its subscriptions. A sum is cheap to keep up to date. */
  readonly #digests = new Map<Session, number>()
  /** Null below feature level 10, where there are no proofs. */
  #key: string | null = null

  constructor(host: Pick<Host, 'push'>, cursor: () => Cursor) {
    this.#host = host
    this.#cursor = cursor
  }

  get count(): number {
    return this.#digests.size
  }

  get needsProofs(): boolean {
    return this.#key !== null
  }

  /** A notice with the last message of each origin that this node has delivered. */
  get cursorNotice(): Buffer {
    return noticeOf('at', formatCursor(this.#cursor()))
  }

  /** Sets the key that all nodes share, and gives each subscriber a proof that is made with it. */
  setKey(key: string): void {
    if (key === this.#key) return
    this.#key = key
    for (const session of this.#digests.keys()) {
      this.#digests.set(session, 0)
      for (const [kind, names] of session.subscriptions!.names.entries())
        for (const name of names) this.changed(session, kind, name, 1)
      this.#host.push(session, (out) => out.raw(this.proofNotice(session)))
    }
  }

  /** Call this after a session has gained (1) or lost (-1) a subscription. */
  changed(session: Session, kind: number, name: string, change: 1 | -1): void {
    if (session.subscriptions === null) return void this.#digests.delete(session)
    const hash = Buffer.from(shortHash(`name ${this.#key} ${kind} ${name}`, PROOF_CHARS), 'base64url')
    const sum = (this.#digests.get(session) ?? 0) + change * hash.readUIntLE(0, DIGEST_BYTES)
    this.#digests.set(session, (sum + DIGEST_LIMIT) % DIGEST_LIMIT)
  }

  forget(session: Session): void {
    this.#digests.delete(session)
  }

  tellCursor(): void {
    const notice = this.cursorNotice
    for (const session of this.#digests.keys()) this.#host.push(session, (out) => out.raw(notice))
  }

  /** The notice with the proof of the session's subscriptions now. Empty if it needs none. */
  proofNotice(session: Session): Buffer {
    if (this.#key === null || !this.#digests.has(session)) return Buffer.alloc(0)
    return noticeOf('proof', this.#prove(session, formatCursor(this.#cursor())))
  }

  /** Returns the cursor since which the session has had its subscriptions, or null if the proof does not show that. */
  provenCursor(session: Session, proof: string): Cursor | null {
    const cursor = proof.slice(PROOF_CHARS + 1)
    return this.#key !== null && proof === this.#prove(session, cursor) ? parseCursor(cursor) : null
  }

  #prove(session: Session, cursor: string): string {
    return `${shortHash(`proof ${this.#key} ${this.#digests.get(session)} ${cursor}`, PROOF_CHARS)} ${cursor}`
  }
}
