/** The messages between a node that is one core of `kv node start --cores` and its supervisor (supervisor/). */
import type {Engine} from '../../core/engine.ts'
import type {ShutdownOptions} from '../../core/execution/host.ts'
import type {Answer} from '../admin/admin-server.ts'
import type {Admin} from '../admin/admin.ts'
import type {Shutdown, StopOrder} from './shutdown.ts'

export interface Supervisor {
  /** Called when a client sends SHUTDOWN, which applies to all cores. */
  shutDown(options: ShutdownOptions): void
  /** In an in-place stop, reports that this core owes no more replies. Resolves when all cores have reported that. */
  drained(): Promise<void>
  /** Called once, before the node reads its data. */
  attach(control: CoreControl): void
}

export interface CoreStatus {
  readonly isAdmitted: boolean
  readonly isBalancing: boolean
  /** True if a live node outside this supervisor's cores could take over their buckets. */
  readonly hasSuccessors: boolean
  /** True if the core writes a journal to its data dir. */
  readonly isLogging: boolean
  readonly waitReason: string | null
}

export interface CoreControl {
  status(): CoreStatus
  /** Returns the core's response to a request on the admin port. Null if there is no admin port or no such path. */
  admin(path: string, query: string): Answer | null
  limitMemory(bytes: number): void
  stop(cause: string, order: StopOrder): void
}

export function controlOf(
  engine: Engine,
  shutdown: Shutdown,
  admin: Admin | null,
  driver: Pick<CoreStatus, 'waitReason'>,
): CoreControl {
  return {
    status: () => ({...statusOf(engine), waitReason: driver.waitReason}),
    admin: (path, query) => admin?.routes[path]?.(new URLSearchParams(query)) ?? null,
    limitMemory: (bytes) => engine.settings.setStartValue('maxmemory', String(bytes)),
    stop: (cause, order) => void shutdown.join(cause, order),
  }
}

function statusOf({cluster}: Engine): Omit<CoreStatus, 'waitReason'> {
  if (!cluster?.isAdmitted) return {isAdmitted: false, isBalancing: true, hasSuccessors: false, isLogging: false}
  const {map, self, journal} = cluster
  // A node that is leaving counts too: it waits for these cores, and would be left without a majority.
  const hasSuccessors = map.members.some(
    (one) => one && !one.isDown && !one.isVoterOnly && one.core?.of !== self.core?.of,
  )
  return {isAdmitted: true, isBalancing: map.isBalancing, hasSuccessors, isLogging: journal?.isOn ?? false}
}
