/** A search inside a transaction over several buckets, which holds them all and sends the search's requests itself. */
import type {Work} from '../../../json/meter.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

export interface HeldQuery {
  /** One for each master. */
  readonly requests: readonly {readonly bucket: number; readonly words: readonly Buffer[]}[]
  /** Writes the client's reply. Returns false instead if a master has not heard of the index yet. */
  answer(replies: readonly Buffer[], out: ReplyWriter): Work<boolean>
}
