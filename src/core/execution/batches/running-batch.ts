/** What the engine sees of the batch that a forwarded session is running. batch-runner.ts implements it. */
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {MessageSource} from '../pubsub/message.ts'

/** The part of `Context` that a batch needs. */
export interface RunningCommand {
  readonly command: {readonly bits: number}
  readonly out: ReplyWriter
  readonly verdict: number
  spend: ((steps: number) => void) | null
}

export interface RunningBatch extends MessageSource {
  readonly bucket: number
  /** How long its blocking request has waited at other masters. */
  readonly waitedMs: number
  /** The current request may write, so it leaves a receipt. */
  readonly isWrite: boolean
  /** Runs an admitted command, or a blocked one again. */
  run(command: RunningCommand, run: () => void): void
  /** Writes the receipt of the requests so far, and ends their group of records. It must be called before anything else runs or is sent. */
  close(): void
  /** The current request goes on in a job or hold. Later attempts wait until `release`. */
  hold(): void
  release(): void
  /** Writes the receipt of the current request, within the group of its changes. Null: its reply is not known. */
  record(reply: readonly Buffer[] | null): void
}
