/**
 * Client connections whose delayed replies the cluster core has released or abandoned. They are handled at the end of a
 * turn, never in the middle of another connection's replies.
 */
import type {Session} from '../../core/execution/session/session.ts'
import type {Connection} from './connection.ts'

export type FindConnection = (session: Session) => Connection | undefined

export class DelayedSessions {
  readonly #toRelease: Session[] = []
  readonly #toAbort: Session[] = []
  readonly #find: FindConnection

  constructor(find: FindConnection) {
    this.#find = find
  }

  release(session: Session): void {
    this.#toRelease.push(session)
  }

  abort(session: Session): void {
    this.#toAbort.push(session)
  }

  flush(): void {
    for (const session of this.#toAbort.splice(0)) this.#find(session)?.destroy()
    for (const session of this.#toRelease.splice(0)) this.#find(session)?.releaseDelayed()
  }
}
