/** The messages between a node that is one core of `kv node start --cores` and its supervisor (supervisor/). */
import type {Engine} from '../../core/engine.ts'
import type {ShutdownOptions} from '../../core/execution/host.ts'
import type {Answer} from '../admin/admin-server.ts'
import type {Admin} from '../admin/admin.ts'
import type {Shutdown, StopOrder} from './shutdown.ts'

export interface Supervisor {
  /** A client sent SHUTDOWN: that is meant for all cores. */
  shutDown(options: ShutdownOptions): void
  /** In a stop in place: this core owes no reply any more. Resolves when that is true of all. */
  drained(): Promise<void>
  /** Called once, before the node reads its data. */
  attach(control: CoreControl): void
}

export interface CoreStatus {
  readonly isAdmitted: boolean
  readonly isBalancing: boolean
  /** A node that is none of these cores could take their buckets. */
  readonly hasSuccessors: boolean
  /** It writes what it holds to its data dir. */
  readonly isLogging: boolean
  readonly waitReason: string | null
}

export interface CoreControl {
  status(): CoreStatus
  /** What its admin port would answer; null: none was asked for. */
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
  // One that is leaving counts: it waits for these cores, and would be left without a majority.
  const hasSuccessors = map.members.some(
    (one) => one && !one.isDown && !one.isVoterOnly && one.core?.of !== self.core?.of,
  )
  return {isAdmitted: true, isBalancing: map.isBalancing, hasSuccessors, isLogging: journal?.isOn ?? false}
}
