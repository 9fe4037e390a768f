/** The options and callbacks of a log's writer (log-writer.ts). */
import type {KvError} from '../../errors.ts'
import type {LogFileSystem} from '../log-fs.ts'
import type {LogCut} from './log-recovery.ts'
import type {UpkeepOptions} from './log-upkeep.ts'
import type {LogIdentity} from '../types.ts'

export interface LogWriterOptions extends UpkeepOptions {
  readonly identity: LogIdentity
  /** Unix ms; default: the clock. */
  readonly now?: number
  /** A segment is sealed before it grows beyond this. Default LOG_SEGMENT_BYTES. */
  readonly segmentBytes?: number
  /** A segment is sealed when a day (UTC) has ended. Default true. */
  readonly isDaily?: boolean
  /** The number of the first segment, if the folder has none yet. Default 1. */
  readonly firstSegment?: number
  /**
   * The format that the next entries need. If it is newer than the log's, the segment is sealed, and the next has that
   * format. Default: as the log was.
   */
  readonly format?: () => number | undefined
  /** A call to the disk that takes longer counts as a failure. Default: no limit. */
  readonly hangMs?: number
  /** True while appends need not be synced at once. Default: they must. */
  readonly isLazy?: () => boolean
  /** Called when appends have reached the file by another way than `writeNow`. */
  readonly onWritten?: () => void
  /** All appends up to this one are on the disk. */
  readonly onDurable?: (number: number) => void
  /** Called once, when the writer has failed. No further append becomes durable. */
  readonly onFailed?: (error: KvError) => void
  /** Gets notices for the user about a lock whose holder cannot be seen from this process. */
  readonly onLock?: (words: string) => void
  /** A torn tail was cut off, before the writer is returned. */
  readonly onCut?: (cut: LogCut) => void
  readonly fs?: LogFileSystem
}
