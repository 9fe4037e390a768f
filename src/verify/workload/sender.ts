/** Sends one operation and records its outcome. Nothing is ever sent twice. */
import type {Operation} from '../checker/history.ts'
import type {Kind} from './kinds.ts'
import type {Begun, Recorder, Span} from './recorder.ts'
import type {Outcome, Reply, Request, WorkClient} from './types.ts'

export interface Actor {
  readonly id: number
  readonly client: WorkClient
}

/** An operation that has ended, as `onEnd` receives it. */
export interface Ended {
  readonly kind: Kind
  readonly key: string
  readonly outcome: Outcome
  readonly isRead: boolean
  /** The operation may have blocked on another client, so its duration says nothing about the cluster. */
  readonly isWait?: boolean
  readonly span: Span
}

export type Then = (isOk: boolean) => void
export type Take = (span: Span, replies: readonly Reply[]) => void
export type What = Omit<Operation, keyof Span>

export const READS = /GET|RANGE|SCORE|MEMBER|LPOS|CARD|PENDING|SEARCH|READ$/

export class Sender {
  readonly recorder: Recorder
  readonly #onEnd: (ended: Ended) => void

  constructor(recorder: Recorder, onEnd: (ended: Ended) => void) {
    this.recorder = recorder
    this.#onEnd = onEnd
  }

  /** Sends the requests. `take` records the result. */
  run(actor: Actor, kind: Kind, key: string, requests: readonly Request[], then: Then, take: Take): void {
    const begun = this.recorder.begin(actor.id)
    const isRead = requests.every(([name]) => READS.test(name!) || name === 'MULTI' || name === 'EXEC')
    const isWait = requests[0]!.includes('BLOCK')
    actor.client.send(key, requests, (outcome, replies, node) => {
      this.finish({kind, key, isRead, isWait}, begun, outcome, node, (span) => take(span, replies))
      then(outcome === 'ok')
    })
  }

  /**
   * Ends an operation. The checker gets `outcome`, and `onEnd` gets `answered`. They differ for a refused swap, for
   * example, which did not happen but did get a reply.
   */
  finish(
    what: Pick<Ended, 'kind' | 'key' | 'isRead' | 'isWait'>,
    begun: Begun,
    outcome: Outcome,
    node: string | undefined,
    take: (span: Span) => void,
    answered: Outcome = outcome,
  ): void {
    const span = this.recorder.end(begun, outcome, node)
    this.#onEnd({...what, outcome: answered, span})
    take(span)
    this.recorder.letGo(begun.start)
  }

  take(what: What, span: Span): void {
    this.recorder.take({...what, ...span})
  }
}

export function isOk({end, hasFailed}: Span): boolean {
  return end !== Infinity && !hasFailed
}
