/** The engine's view of the batch that a forwarded session is running. routing/master/batch-runner.ts implements it. */
import type {Publisher} from '../../../protocol/message-ids.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

/** A running request that its sender may repeat. */
export interface MessageSource {
  readonly isRepeat: boolean
  readonly publisher?: Publisher
  /** Names the request's next message. Every attempt gives the same names, and no other request does. */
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
  /** How long its blocking request has waited at other masters. */
  readonly waitedMs: number
  /** The current request may write, so it leaves a receipt. */
  readonly isWrite: boolean
  /** Runs an admitted command, or a blocked one again. */
  run(command: RunningCommand, run: () => void): void
  /**
   * Writes the receipt of the requests so far, and ends their group of records. It must be called before anything else
   * runs or is sent.
   */
  close(): void
  /** The current request goes on in a job or hold. Later attempts wait until `release`. */
  hold(): void
  release(): void
  /** Writes the receipt of the current request, within the group of its changes. Null: its reply is not known. */
  record(reply: readonly Buffer[] | null): void
}
