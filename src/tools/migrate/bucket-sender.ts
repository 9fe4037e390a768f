/**
 * Sends commands to followed buckets with KVAPPLY (core/commands/internal/follow/apply.ts). Commands gather by bucket,
 * and leave in *rounds*: one request for each bucket, from its last mark to a new one. While a round is under way the
 * next one gathers.
 */
import {ReplyError} from '../../client/errors.ts'
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {MARK_ANY, keyOfBucket} from '../../protocol/migration.ts'
import {ReplyWriter} from '../../resp/reply-writer.ts'
import {argumentsOf, sendAll} from '../cluster/bulk-writer.ts'
import {isPassing, type Target} from './target.ts'
import {retry} from '../cluster/retry.ts'

/** In place of a database's tag: keys have their stored names. */
export const NO_TAG = -1
const RETRY_MS_MAX = 500
const WINDOW = {atOnce: 1024}
/** After a round with more buckets than this, only small buffers are reused. */
const SPARE_BUCKETS = 16
const SPARE_BYTES = 4096
const NOTHING = Buffer.alloc(0)

/** A bucket does not have the mark that it was given: kv has lost changes, or a command has failed. */
export class MarkLost extends Error {}

export interface SenderOptions {
  readonly target: Target
  readonly follower: string
  readonly signal?: AbortSignal
  /**
   * Called with the reason when a request is retried, and with '' when one then succeeds. May throw to stop the
   * retries.
   */
  readonly onProblem?: (problem: string) => void
}

/** The commands that one bucket gets in the next round. */
export class BucketBatch {
  readonly out: ReplyWriter
  #tag = NO_TAG
  #time = 0

  constructor(out = new ReplyWriter(256)) {
    this.out = out
  }

  /** Call this before adding a command. `time`: when the command ran on the source, in Unix ms, or 0 if irrelevant. */
  select(tag: number, time = 0): this {
    if (tag !== this.#tag) this.add(['KVTAG', (this.#tag = tag)])
    if (time !== this.#time) this.add(['KVTIME', (this.#time = time)])
    return this
  }

  add(args: readonly (string | number | Buffer)[]): this {
    this.out.array(args.length)
    for (const arg of args) {
      if (typeof arg === 'object') this.out.bulkBuffer(arg)
      else this.out.bulkString(String(arg))
    }
    return this
  }
}

export class BucketSender {
  /** By bucket: its mark after the rounds that have ended. */
  readonly marks = new Map<number, string>()
  readonly #options: SenderOptions
  /**
   * Buffers of earlier rounds. Fresh ones would cost the follower more in garbage collection than all its other work.
   */
  readonly #spare: ReplyWriter[] = []
  #gathering = new Map<number, BucketBatch>()
  #round: Promise<unknown> = Promise.resolve()

  constructor(options: SenderOptions) {
    this.#options = options
  }

  of(bucket: number): BucketBatch {
    let batch = this.#gathering.get(bucket)
    if (batch === undefined) this.#gathering.set(bucket, (batch = new BucketBatch(this.#spare.pop())))
    return batch
  }

  /**
   * Waits for the last round and begins the next. `markOf`: a bucket's new mark. `then` is called when that round has
   * ended. Errors: as `drain`.
   */
  async send(markOf: (bucket: number) => string, then?: () => void): Promise<void> {
    const batches = Array.from(this.#gathering, ([bucket, {out}]) => ({bucket, to: markOf(bucket), out}))
    this.#gathering = new Map()
    await this.#round
    const advance = async ({bucket, to, out}: (typeof batches)[number]): Promise<void> => {
      await this.#advance(bucket, this.marks.get(bucket)!, to, out.buf.subarray(0, out.pos))
      out.clear()
      if (batches.length <= SPARE_BUCKETS || out.buf.length <= SPARE_BYTES) this.#spare.push(out)
    }
    this.#round = sendAll(batches, advance, WINDOW).then(then)
    // A failure surfaces when the next `send` or `drain` awaits the round.
    this.#round.catch(() => undefined)
  }

  /** Errors: MarkLost; E_MIGRATION if a command fails; E_REPLY; the signal's reason. */
  async drain(): Promise<void> {
    await this.#round
  }

  /** Empties the buckets, whatever they have. Errors: as `drain`. */
  clear(buckets: readonly number[], mark: string): Promise<void> {
    const {out} = new BucketBatch().add(['KVCLEAR'])
    return sendAll(buckets, (bucket) => this.#advance(bucket, MARK_ANY, mark, out.buf.subarray(0, out.pos)), WINDOW)
  }

  /**
   * The marks that the buckets have; '' where there is none. If no follower is named, the marks are deleted. Errors: as
   * `drain`.
   */
  async readMarks(buckets: readonly number[]): Promise<Map<number, string>> {
    const marks = new Map<number, string>()
    await sendAll(buckets, async (bucket) => marks.set(bucket, replyText(await this.#call(bucket, '?', '?'))!), WINDOW)
    return marks
  }

  /** The replies to commands that only read. Errors: as `drain`. */
  async read(bucket: number, {out}: BucketBatch): Promise<readonly Reply[]> {
    const mark = this.marks.get(bucket)!
    const reply = await this.#call(bucket, mark, mark, out.buf.subarray(0, out.pos))
    if (!isList(reply)) throw new MarkLost()
    return reply.slice(1)
  }

  async #advance(bucket: number, from: string, to: string, commands: Buffer): Promise<void> {
    if (replyText(await this.#call(bucket, from, to, commands)) !== to) throw new MarkLost()
    this.marks.set(bucket, to)
  }

  /** KVAPPLY is idempotent, so it is retried through a failover. */
  #call(bucket: number, from: string, to: string, commands: Buffer = NOTHING): Promise<Reply> {
    const {target, follower, signal, onProblem} = this.#options
    const key = keyOfBucket(bucket)
    const args = ['KVAPPLY', key, follower, from, to, ...argumentsOf(commands)]
    let hasFailed = false
    const attempt = async (): Promise<Reply> => {
      signal?.throwIfAborted()
      const reply = await target.client.send(args, key)
      if (isError(reply)) throw errorOf(reply.text)
      if (hasFailed) onProblem?.('')
      return reply
    }
    const canRetry = (error: unknown): boolean => {
      if (!isPassing(error) || error === signal?.reason) return false
      onProblem?.(`kv: ${error.message}`)
      target.client.refreshSoon()
      return (hasFailed = true)
    }
    return retry(attempt, {canRetry, timeoutMs: Infinity, pauseMsMax: RETRY_MS_MAX})
  }
}

function errorOf(text: string): KvError {
  if (!text.startsWith('FAILED ')) return new ReplyError(text)
  return new KvError(
    'E_MIGRATION',
    `kv cannot repeat a command of the old server, ${text.slice('FAILED '.length).replace(/\.?$/, '.')}`,
    'Stop using that command there. Then `kv migrate start` copies everything again, and `kv migrate abort` gives up.',
  )
}

/**
 * A sender for an interactive command, which gives up when kv has refused requests for `patienceMs`. Errors of its
 * methods: also E_TIMEOUT.
 */
export function impatientSender(options: Omit<SenderOptions, 'onProblem'>, patienceMs = 15_000): BucketSender {
  let sinceMs = 0
  const onProblem = (problem: string): void => {
    sinceMs = problem === '' ? 0 : sinceMs || performance.now()
    if (sinceMs > 0 && performance.now() - sinceMs > patienceMs)
      throw new KvError('E_TIMEOUT', `No progress, because of ${problem}`, 'See `kv cluster check`, then run it again.')
  }
  return new BucketSender({...options, onProblem})
}
