/** Reads the cluster's history from any node, and adds to it. */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress} from '../../base/address.ts'
import {ReplyError} from '../../client/errors.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import type {CLIENT_EVENT_KINDS, HistoryEvent, HistoryPage} from '../../base/monitoring/cluster-event.ts'
import type {ClusterLink} from './cluster-link.ts'

const FOLLOW_MS = 250
const REPORT_CHARS_MAX = 400

/**
 * Adds an event to the history; `text` is a sentence without its full stop. Returns false if the cluster did not accept
 * it, which should not fail a command.
 */
export async function reportEvent(
  link: ClusterLink,
  kind: (typeof CLIENT_EVENT_KINDS)[number],
  text: string,
  durationMs?: number,
): Promise<boolean> {
  const duration = durationMs === undefined ? [] : [String(Math.round(durationMs))]
  try {
    await link.call(['CLUSTER', 'REPORT', kind, text.slice(0, REPORT_CHARS_MAX), ...duration])
    return true
  } catch (error) {
    if (error instanceof KvError) return false
    throw error
  }
}

/** Gives each event once, whichever node answers. */
export class HistoryReader {
  /** False if the node that answered last is cut off from its cluster. */
  isCurrent = true
  readonly #link: ClusterLink
  #clusterId = ''
  #lastId = 0

  constructor(link: ClusterLink) {
    this.#link = link
  }

  /**
   * The events that are new since the last call, oldest first. Errors: E_REPLY if the cluster keeps no history, and
   * those of `link.call`.
   */
  async next(): Promise<HistoryEvent[]> {
    let page = await this.#page()
    if (page.clusterId !== '' && page.clusterId !== this.#clusterId) {
      // A new cluster at the same address numbers its events from 1.
      const wasFollowing = this.#lastId > 0
      this.#clusterId = page.clusterId
      this.#lastId = 0
      if (wasFollowing) page = await this.#page()
    }
    this.isCurrent = page.isCurrent
    this.#lastId = page.events.at(-1)?.id ?? this.#lastId
    return page.events.toSorted((a, b) => a.time - b.time)
  }

  /**
   * New events until the signal aborts. `onContact` gets the error when no node answers any more, and null when one
   * does again.
   */
  async *follow(signal: AbortSignal, onContact: (error: KvError | null) => void): AsyncGenerator<HistoryEvent> {
    let isLost = false
    let isFirst = true
    while (await sleep(FOLLOW_MS, true, {signal}).catch(() => false)) {
      try {
        const events = await this.next()
        // Refresh the link's list of members, which it falls back on when its node stops. Members change only with an
        // event.
        if (isFirst || events.length > 0) await this.#link.state().catch(() => undefined)
        isFirst = false
        if (isLost) onContact(null)
        isLost = false
        yield* events
      } catch (error) {
        if (!(error instanceof KvError) || !isUnreachable(error)) throw error
        if (!isLost) onContact(error)
        isLost = true
      }
    }
  }

  async #page(): Promise<HistoryPage> {
    const reply = await this.#link.call(['CLUSTER', 'EVENTS', String(this.#lastId)]).catch((error: unknown) => {
      if (!(error instanceof ReplyError)) throw error
      const name = formatAddress(this.#link.address)
      if (error.message.includes('unknown')) throw new ReplyError(`${name} keeps no history: it is not a kv node.`)
      const hint = error.message.includes('NOPERM')
        ? 'Name a user with `+cluster|events +cluster|state`: --user NAME.'
        : undefined
      throw new ReplyError(`${name} does not list its events: ${error.message}`, hint)
    })
    return JSON.parse(replyText(reply) ?? '') as HistoryPage
  }
}
