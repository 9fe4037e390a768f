/** A client's report that it was not served as by one healthy server. */
import type {Address} from '../../../base/address.ts'
import type {Period, Route} from './moments.ts'

export interface Complaint {
  /**
   * `wait`: a slow reply, or a timeout. `closed`: the connection ended, or could not be opened. `gap`: a subscriber
   * has not got a message in time; the times are those of its PUBLISH. `drop`: the tester has seen a bucket lose a
   * copy, and the addresses are those of that copy and of its master. A `drop` without a bucket is the loss of a voter,
   * and has the addresses of the voters that are left.
   */
  readonly kind: 'error' | 'wait' | 'closed' | 'gap' | 'drop'
  /** The names of the commands in flight. */
  readonly commands: readonly string[]
  /** The error reply, or a description. */
  readonly text: string
  /** Where the route's entries listen. */
  readonly addresses: readonly Address[]
  readonly bucket: number | null
  readonly isSubscriber?: boolean
  readonly waitedMs: number
  /** The time since that wait ended. Default: 0. */
  readonly agoMs?: number
}

/** A complaint, in the names and times of the tester's record. */
export interface Trouble extends Pick<Complaint, 'kind' | 'commands' | 'text' | 'isSubscriber'>, Route, Period {}
