/** The settings in which a node's own log differs from a data log, and what it needs from its node. */
import {otherThreadsCpuMs} from '../../threads/thread-cpu.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {Engine} from '../../core/engine.ts'
import type {LogWriterOptions} from '../../datalog/writer/log-writer-options.ts'
import type {LogPositions} from '../../record/log-position.ts'

export const OWN_LOG = {
  isDaily: false,
  keepsNoHistory: true,
  isCompressing: true,
  // To compress 4 KB of JSON takes longer than the SET that wrote it.
  budget: {share: 0.1, usedMs: otherThreadsCpuMs},
  hangMs: 10_000,
} satisfies Partial<LogWriterOptions>

export interface JournalHost {
  readonly engine: Pick<Engine, 'keyspace' | 'stats'>
  /** The node is a running member, and its journal has exactly its buckets. */
  isSettled(): boolean
  /** 40 hex digits; empty while it is not known. */
  clusterId(): string
  mode(): FsyncMode
  /** The feature level of the records that come. */
  level(): number
  /** Entries up to this one are on the disk. */
  durable(mark: number): void
  /** Nothing can be written any more; `problem`: the system's words. */
  failed(problem: string): void
  /** It can again, and the log is here. */
  works(positions: LogPositions): void
  /** How large the folder may be. */
  keepBytes(): number
  /** Old segments can go when these buckets have new images. */
  renew(buckets: readonly number[]): void
  note(body: Buffer): void
}
