/** A search inside a transaction over several buckets, which holds them all and sends the search's requests itself. */
import type {Work} from '../../../json/meter.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

export interface HeldQuery {
  /** One for each master. */
  readonly requests: readonly {readonly bucket: number; readonly words: readonly Buffer[]}[]
  /** Returns the next round, or writes the client's reply. It is `too early` if a master has not heard of the index. */
  answer(replies: readonly Buffer[], out: ReplyWriter): Work<HeldQuery | 'too early' | null>
}
