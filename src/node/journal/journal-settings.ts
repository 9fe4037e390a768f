/** The settings in which a node's own log differs from a data log, and what it needs from its node. */
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {Engine} from '../../core/engine.ts'
import type {LogWriterOptions} from '../../datalog/writer/log-writer-options.ts'
import type {LogPositions} from '../../record/log-position.ts'

/** The CPU time of all threads but the calling one, in ms. */
function otherThreadsCpuMs(): number {
  const all = process.cpuUsage()
  const own = process.threadCpuUsage()
  return (all.user + all.system - own.user - own.system) / 1000
}

export const OWN_LOG = {
  isDaily: false,
  keepsNoHistory: true,
  isCompressing: true,
  // Limit the CPU time for compression: compressing 4 KB of JSON takes longer than the SET that wrote it.
  budget: {share: 0.1, usedMs: otherThreadsCpuMs},
  hangMs: 10_000,
} satisfies Partial<LogWriterOptions>

export interface JournalHost {
  readonly engine: Pick<Engine, 'keyspace' | 'stats'>
  /** True if the node is a running member, and its journal has exactly the buckets that the node holds. */
  isSettled(): boolean
  /** Returns the cluster's id (40 hex digits), or '' while it is not known. */
  clusterId(): string
  mode(): FsyncMode
  /** Returns the format that new entries need, or undefined while the journal must keep the one that it has. */
  format(): number | undefined
  /** Called when entries that `writeNow` has left are in the file. */
  wrote(): void
  /** Called when all entries up to number `mark` are durable. */
  durable(mark: number): void
  /** Called when the journal cannot be written. `problem` is the system's error text. */
  failed(problem: string): void
  /** Called when the journal can be written again, with its position in each bucket. */
  works(positions: LogPositions): void
  /** Returns the size limit of the journal's folder. */
  keepBytes(): number
  /** Requests new snapshots of these buckets, so that old segments can be deleted. */
  renew(buckets: readonly number[]): void
  note(body: Buffer): void
}
