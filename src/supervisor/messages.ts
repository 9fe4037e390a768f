/** The IPC messages between the supervisor and its cores. */
import type {ErrorCode} from '../errors.ts'
import type {Answer} from '../node/admin/admin-server.ts'
import type {CoreStatus} from '../node/lifecycle/core-control.ts'
import type {NodeExit, NodeOptions} from '../node/options.ts'
import type {StopOrder} from '../node/lifecycle/shutdown.ts'
import type {LogLevel} from '../node/logger.ts'

export interface CoreStart {
  readonly options: NodeOptions
  readonly logLevel: LogLevel
  /** True if the log is JSON even on a terminal. */
  readonly isJson?: boolean
  /** A folder that the core removes if the supervisor dies. */
  readonly scratchDir: string | null
}

export interface CoreStarted {
  readonly nodeId: string
  readonly keysLoaded: number
}

export type Question =
  {readonly type: 'status'} | {readonly type: 'admin'; readonly path: string; readonly query: string}

export type ToCore =
  | ({readonly type: 'start'} & CoreStart)
  | (Question & {readonly id: number})
  | {readonly type: 'limit'; readonly bytes: number}
  | {readonly type: 'stop'; readonly cause: string; readonly order: StopOrder}
  | {readonly type: 'force'; readonly cause: string}
  | {readonly type: 'all-drained'}

export type FromCore =
  | {readonly type: 'listening'}
  | ({readonly type: 'started'} & CoreStarted)
  | {readonly type: 'failed'; readonly code: ErrorCode; readonly message: string; readonly hint: string | undefined}
  | {readonly type: 'answer'; readonly id: number; readonly answer: CoreStatus | Answer | null}
  | {readonly type: 'shutdown'; readonly order: StopOrder}
  | {readonly type: 'drained'}
  | {readonly type: 'stopped'; readonly exit: NodeExit}
