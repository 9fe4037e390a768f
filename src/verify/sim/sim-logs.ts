/** Connects a simulated node to its own log, or to its data log. */
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {JournalOptions} from '../../core/cluster/cluster-host.ts'
import type {Engine} from '../../core/engine.ts'
import type {LogSink} from '../../record/log-entry.ts'
import type {LogPositions} from '../../record/log-position.ts'
import type {SimNodeOptions} from './sim-node-options.ts'

interface LoggingNode {
  readonly incarnation: string
  readonly engine: Engine
  /** The cluster is built after the logs are open, so only the callbacks may use it. */
  readonly cluster: Cluster
  turn(run: () => void): void
}

interface OpenLogs {
  log?: {readonly sink: LogSink; readonly positions: LogPositions}
  journal?: JournalOptions
}

/** Also loads the node's own log into its engine. `clock`: monotonic ms. */
export function openLogs(node: LoggingNode, options: SimNodeOptions, clock: () => number): OpenLogs {
  const {log, journal, injectedBugs, disk, random} = options
  const delay = (): number => disk.delay * (0.5 + random.next32() / 2 ** 32)
  const durable = (mark: number): void => node.turn(() => node.cluster.logged(mark, clock()))
  const open: OpenLogs = log ? {log: {sink: log.disk.open(delay, durable), positions: log.disk.positions}} : {}
  if (!journal) return open
  node.engine.eviction.maxBytes = options.memoryLimitBytes
  const whole = journal.disk.load(node.engine.effects, injectedBugs.has('unfinished-image-counts'))
  const sink = journal.disk.open({
    incarnation: node.incarnation,
    mode: journal.mode,
    countsFailed: injectedBugs.has('failed-sync-counts'),
    delay,
    durable,
    failed: () => node.turn(() => node.cluster.disk!.fail('It fails', clock())),
    works: (reopen) => node.turn(() => node.cluster.disk!.resume(reopen())),
  })
  return {...open, journal: {sink, whole, incarnations: [...journal.disk.incarnations]}}
}
