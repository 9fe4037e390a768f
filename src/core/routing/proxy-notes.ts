/** The requests of `kv proxy` that get no reply: KVBATCH MESSAGE and ACTIVE (protocol/proxy-talk.ts). */
import {messageId} from '../../protocol/message-ids.ts'
import {requestFrom, type Request} from '../../resp/request.ts'
import type {MessageSource} from '../execution/session/running-batch.ts'
import type {Session} from '../execution/session/session.ts'
import type {ForwardingEngine} from './host.ts'

const WORD_BYTES_MAX = 64

export class ProxyNotes {
  /** Provides the ids for the messages that the next request publishes. */
  messageSource: MessageSource | null = null
  /** Caches the publisher's id, which saves computing a hash for each message. */
  #publisher: {readonly secret: string; readonly id: string} | null = null

  /** Handles the request if it is KVBATCH MESSAGE or ACTIVE, and returns true in that case. */
  takes({table, now}: ForwardingEngine, session: Session, request: Request): boolean {
    const {argc, len} = request
    const name = len[0] === 'kvbatch'.length ? table.resolve(request)?.fullName : undefined
    if (name === 'kvbatch|message' && argc === 6) this.#nameMessages(request)
    else if (name === 'kvbatch|active' && argc === 3) {
      session.activeAt = now
      session.hasUsedDatabase = true
      session.lastCommand = table.find(requestFrom(request, 2))?.fullName ?? session.lastCommand
    } else return false
    return true
  }

  #nameMessages({buf, off, len}: Request): void {
    const word = (i: number): string => buf.toString('latin1', off[i], off[i]! + Math.min(len[i]!, WORD_BYTES_MAX))
    const name = word(2)
    let count = 0
    const secret = word(4)
    if (this.#publisher?.secret !== secret) this.#publisher = {secret, id: messageId(secret)}
    const publisher = {id: this.#publisher.id, generation: Number(word(5)) >>> 0}
    this.messageSource = {publisher, isRepeat: word(3) !== '1', nameMessage: () => `${name} ${count++}`}
  }
}
