/** A node's replies to KVBACKUP (core/commands/internal/backup-command.ts), as JSON. */
import type {RecordedCatalog} from '../record/catalog.ts'

/** The interval at which a node checks for holds that have timed out. */
export const HOLD_TICK_MS = 25
/** The longest hold that a backup can ask for. */
export const HOLD_MS_MAX = 5_000

/** Follows the backup's name in the event of a successful backup. The metrics find the last backup by this text. */
export const WAS_WRITTEN = ' was written: '

/** The first item of the reply to READ and HOLD. Pieces of records follow it. */
export interface PageHead {
  /** Ranges of buckets that this node no longer provides. */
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
