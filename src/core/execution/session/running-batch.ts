/** The engine's view of the batch that a forwarded session is running. routing/master/batch-runner.ts implements it. */
import type {Publisher} from '../../../protocol/message-ids.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

/** A running request that its sender may repeat. */
export interface MessageSource {
  readonly isRepeat: boolean
  readonly publisher?: Publisher
  /** Returns a unique name for the request's next message. Every attempt of the request produces the same names. */
  nameMessage(): string
}

/** The part of `Context` that a batch needs. */
export interface RunningCommand {
  readonly command: {readonly bits: number}
  readonly out: ReplyWriter
  readonly verdict: number
  spend: ((steps: number) => void) | null
}

export interface RunningBatch extends MessageSource {
  readonly bucket: number
  /** How long the batch's blocking request has already waited at other masters. */
  readonly waitedMs: number
  /** The current request may write, so it leaves a receipt. */
  readonly isWrite: boolean
  /** Runs an admitted command, or retries a blocked one. */
  run(command: RunningCommand, run: () => void): void
  /**
   * Writes the receipt of the requests so far, and ends their group of records. It must be called before anything else
   * runs or is sent.
   */
  close(): void
  /** Called when the current request continues in a job or hold. Later attempts of the batch wait until `release`. */
  hold(): void
  release(): void
  /** Writes the receipt of the current request, within the group of its changes. `reply` is null if it is not known. */
  record(reply: readonly Buffer[] | null): void
}
