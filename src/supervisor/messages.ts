/** The IPC messages between the supervisor and its children. */
import type {Address} from '../base/address.ts'
import type {ErrorCode} from '../errors.ts'
import type {Answer} from '../node/admin/admin-server.ts'
import type {NodeStatus} from '../node/lifecycle/node-control.ts'
import type {StopOrder} from '../node/lifecycle/shutdown.ts'
import type {LogLevel} from '../node/logger.ts'
import type {NodeExit} from '../node/options.ts'

/** The same for all children of a supervisor. */
export interface Surroundings {
  readonly logLevel: LogLevel
  /** True if the log is JSON even on a terminal. */
  readonly isJson: boolean
  /** A folder that must not outlast the supervisor. The children remove it if the supervisor dies. */
  readonly scratchDir: string | null
}

/** The field that marks a child's lines in the log. */
export type Label = {readonly core: number} | {readonly from: string}

export interface ChildStart extends Surroundings {
  readonly label: Label
  /** The options of the child's program, such as `NodeOptions`. */
  readonly options: unknown
}

/** A proxy has only an address. */
export interface ChildStarted {
  readonly address: Address
  readonly standalonePort?: number | undefined
  readonly sentinelPort?: number | undefined
  readonly nodeId?: string
  readonly keysLoaded?: number
}

export type Question =
  {readonly type: 'status'} | {readonly type: 'admin'; readonly path: string; readonly query: string}

export type Order =
  | {readonly type: 'limit'; readonly bytes: number}
  | {readonly type: 'stop'; readonly cause: string; readonly order: StopOrder}
  | {readonly type: 'force'; readonly cause: string}
  | {readonly type: 'all-drained'}

export type ToChild = ({readonly type: 'start'} & ChildStart) | (Question & {readonly id: number}) | Order

export type FromChild =
  | {readonly type: 'listening'}
  | {readonly type: 'started'; readonly started: ChildStarted}
  | {readonly type: 'failed'; readonly code: ErrorCode; readonly message: string; readonly hint: string | undefined}
  | {readonly type: 'answer'; readonly id: number; readonly answer: NodeStatus | Answer | null}
  | {readonly type: 'shutdown'; readonly order: StopOrder}
  | {readonly type: 'password'; readonly password: string}
  | {readonly type: 'drained'}
  | {readonly type: 'stopped'; readonly exit: NodeExit}
