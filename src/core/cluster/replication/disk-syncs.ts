/**
 * Finds out when changes are on the disks of this node and its replicas, for WAITAOF. An ordinary acknowledgement
 * implies that only with `--fsync always`.
 *
 *   FSYNC     number f64, loose   sync your log now, and tell me
 *   FSYNCED   number f64, loose   my log is durable as far as it was when that question came
 *
 * A master asks only after the replica has acknowledged the records, so that they are in its log. Its questions are
 * numbered, and an answer holds for all earlier ones too. A node that writes no log never answers.
 */
import {HEARTBEAT_MS} from '../../../constants.ts'
import {MESSAGE_FSYNC, MESSAGE_FSYNCED} from '../peer/message.ts'
import type {Link} from '../peer/link.ts'
import type {Journal} from './journal.ts'

const NUMBER_BYTES = 8

interface SyncOwner {
  readonly now: number
  readonly journal: Journal | null
}

/** The numbers of the last FSYNC that was sent to a peer and of the last one that it answered. */
interface Question {
  asked: number
  askedAt: number
  answered: number
}

export class DiskSyncs {
  readonly #owner: SyncOwner
  readonly #questions = new WeakMap<Link, Question>()
  /**
   * For each peer, the FSYNC request that waits for this node's disk. Later requests are ignored meanwhile, and the
   * peer repeats them.
   */
  readonly #owed = new Map<Link, {readonly number: number; readonly mark: number}>()
  #number = 0

  constructor(owner: SyncOwner) {
    this.#owner = owner
  }

  /** Returns a new FSYNC number, which covers all records that replicas have acknowledged so far. */
  newQuestion(): number {
    return ++this.#number
  }

  /** True if the peer has answered this FSYNC or a later one. Otherwise sends or repeats the request when it is due. */
  isAnswered(link: Link, number: number): boolean {
    const {now} = this.#owner
    const question = this.#questions.get(link) ?? {asked: 0, askedAt: now, answered: 0}
    this.#questions.set(link, question)
    if (question.answered >= number) return true
    if (question.answered >= question.asked || now - question.askedAt >= HEARTBEAT_MS) {
      question.asked = this.#number
      question.askedAt = now
      send(link, MESSAGE_FSYNC, this.#number)
    }
    return false
  }

  receive(link: Link, type: number, body: Buffer): void {
    if (body.length !== NUMBER_BYTES) return
    const number = body.readDoubleLE()
    const {journal} = this.#owner
    const question = this.#questions.get(link)
    if (type === MESSAGE_FSYNCED) {
      if (question && number > question.answered) question.answered = number
    } else if (journal?.isOn && !this.#owed.has(link)) this.#owed.set(link, {number, mark: journal.sync()})
  }

  /** Answers the requests whose data is now durable. Called at the end of each turn, after its records are logged. */
  flush(): void {
    if (this.#owed.size === 0) return
    for (const [link, {number, mark}] of this.#owed) {
      const isDone = isDurable(this.#owner.journal, mark)
      if (isDone) send(link, MESSAGE_FSYNCED, number)
      if (isDone || link.isClosed) this.#owed.delete(link)
    }
  }
}

/** True if the journal is durable up to `mark` (from `Journal.sync`), and every bucket's snapshot is on disk too. */
export function isDurable(journal: Journal | null, mark: number): boolean {
  return journal !== null && journal.isComplete && journal.released >= mark
}

function send(link: Link, type: number, number: number): void {
  const body = Buffer.allocUnsafe(NUMBER_BYTES)
  body.writeDoubleLE(number)
  link.sendLoose(type, body)
}
