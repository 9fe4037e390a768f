/** What a node and its supervisor (supervisor/) ask of each other. */
import {memberLags} from '../../core/cluster/log-duty.ts'
import {isWhole} from '../../core/execution/topology/bucket-health.ts'
import {viewOf} from '../../core/execution/topology/view.ts'
import type {Engine} from '../../core/engine.ts'
import type {ShutdownOptions} from '../../core/execution/host.ts'
import type {Answer} from '../admin/admin-server.ts'
import type {Admin} from '../admin/admin.ts'
import type {Shutdown, StopOrder} from './shutdown.ts'

export interface Supervisor {
  /** Called when a client sends SHUTDOWN. The supervisor decides which nodes stop. */
  shutDown(options: ShutdownOptions): void
  /** In an in-place stop, reports that this core owes no more replies. Resolves when all cores have reported that. */
  drained(): Promise<void>
  /** Called once, before the node reads its data. */
  attach(control: NodeControl): void
}

export interface NodeStatus {
  readonly isAdmitted: boolean
  readonly isBalancing: boolean
  /** True if every bucket has a live master and all its copies, and no node is returning from a restart. */
  readonly isWhole: boolean
  /** True if the cluster has a data log, and each is running and has all buckets of this master. */
  readonly isFollowed: boolean
  /** True if a live node outside this supervisor's cores could take over their buckets. */
  readonly hasSuccessors: boolean
  /** True if the node writes a journal to its data dir. */
  readonly isLogging: boolean
  readonly waitReason: string | null
}

export interface NodeControl {
  status(): NodeStatus
  /** Returns the node's response to a request on the admin port. Null if there is no admin port or no such path. */
  admin(path: string, query: string): Answer | null
  /** The node's own password, which CONFIG SET can change. '' if it has none. */
  password(): string
  limitMemory(bytes: number): void
  stop(cause: string, order: StopOrder): void
}

export function controlOf(
  engine: Engine,
  shutdown: Shutdown,
  admin: Admin | null,
  membership: Pick<NodeStatus, 'waitReason'>,
): NodeControl {
  return {
    status: () => ({...statusOf(engine), waitReason: membership.waitReason}),
    admin: (path, query) => admin?.routes[path]?.(new URLSearchParams(query)) ?? null,
    password: () => engine.users.nodePassword,
    limitMemory: (bytes) => engine.settings.setStartValue('maxmemory', String(bytes)),
    stop: (cause, order) => void shutdown.join(cause, order),
  }
}

function statusOf(engine: Engine): Omit<NodeStatus, 'waitReason'> {
  const {cluster} = engine
  if (!cluster?.isAdmitted) {
    const lacks = {isWhole: false, isFollowed: false, hasSuccessors: false, isLogging: false}
    return {isAdmitted: false, isBalancing: true, ...lacks}
  }
  const {map, self, journal} = cluster
  const members = map.members.filter((one) => one !== null)
  const logs = members.filter((one) => one.log !== undefined && !one.isDown)
  const lags = memberLags(cluster)
  return {
    isAdmitted: true,
    isBalancing: map.isBalancing,
    isWhole: cluster.hasLease && isWhole(viewOf(engine)) && members.every(({absence}) => !absence),
    isFollowed: logs.length > 0 && logs.every(({id}) => lags.some((lag) => lag.id === id && lag.buckets === 0)),
    // A node that is leaving counts too: it waits for these cores, and would be left without a majority.
    hasSuccessors: members.some((one) => !one.isDown && !one.isVoterOnly && one.core?.of !== self.core?.of),
    isLogging: journal?.isOn ?? false,
  }
}
