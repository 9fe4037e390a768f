/** A node's replies to KVBACKUP (core/commands/internal/backup-command.ts), as JSON. */
import type {RecordedCatalog} from '../record/catalog.ts'

/** A node looks this often for holds whose time is over. */
export const HOLD_TICK_MS = 25
/** The longest hold that a backup can ask for. */
export const HOLD_MS_MAX = 5_000

/** In the event of a backup that has succeeded, after its name. The age of the last backup is found by it. */
export const WAS_WRITTEN = ' was written: '

/** The first item of the reply to READ and HOLD. Pieces of records follow it. */
export interface PageHead {
  /** Ranges of buckets that this node does not give any more. */
  readonly dropped: string
  /** Buckets whose snapshots are not finished. */
  readonly left: number
  readonly isCurrent: boolean
}

/** The reply to RELEASE. */
export interface Released {
  /** Writes were held all the time, and nothing has changed since the last page. */
  readonly isCut: boolean
  readonly keys: number
  readonly catalog: RecordedCatalog
}
