/**
 * Keeps a read from taking down one node after another. A read can kill a node, or keep it busy until it is declared
 * down, so a read that has lost two nodes is not sent to a third.
 *
 * A closed connection alone does not show that its node has died. A master also closes one if it has lost a bucket that
 * a waiting reply depends on. So the first node counts only while its probe gets no answer, and the second only if a
 * new connection to it fails too.
 */
import type {Endpoint} from '../nodes/node-list.ts'

export class LostRead {
  /** The second node, while the session connects to it again to see whether it is alive. */
  suspect: Endpoint | null = null
  #first: Endpoint | null = null

  /** Records that the read at the head of the queue has lost this connection. Returns true if it is the second node. */
  add(endpoint: Endpoint): boolean {
    const first = this.#first
    if (first !== null && first !== endpoint && !first.isAlive) this.suspect = endpoint
    else this.#first = endpoint
    return this.suspect !== null
  }

  /** Called when the read has its reply. */
  reset(): void {
    this.#first = this.suspect = null
  }
}
