/**
 * Rewrites a node's journal before it has grown too large: for BGREWRITEAOF, or on an idle node (idle-rewrite.ts).
 *
 *   a new segment begins -> every bucket gets a new snapshot -> that segment is sealed, which makes them durable
 *   -> upkeep removes the older segments
 *
 * The old files stay valid until the last step, so a crash or failure at any point loses nothing.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {nodeLogFileSystem} from '../../datalog/log-fs.ts'
import {listSegments} from '../../datalog/segment/segment-files.ts'
import type {FolderWriter} from '../../datalog/writer/log-writer.ts'

const LOOK_MS = 100
/** The most bucket snapshots that are requested in one turn. */
const RENEWALS_MAX = 4_096

export interface RewriteHost {
  /** Appends a note. Like every entry it goes through the core, which counts the entries. */
  note(body: Buffer): void
  renew(buckets: readonly number[]): void
  /** Returns the reason why the rewrite cannot continue, or '' if it can. */
  problem(): string
}

/** Resolves when the old segments are gone; rejects with the host's problem. */
export async function rewriteJournal(dir: string, writer: FolderWriter, host: RewriteHost): Promise<void> {
  const pause = async (ms: number): Promise<void> => {
    await sleep(ms)
    const problem = host.problem()
    if (problem !== '') throw new Error(problem)
  }
  const rotate = (rewrite: string): number => {
    const last = writer.rotate()
    host.note(Buffer.from(JSON.stringify({rewrite})))
    return last
  }
  // Yield first, because the engine is still executing BGREWRITEAOF.
  await pause(0)
  const last = rotate('begins')
  // Yield again, because sealing a segment is enough work for one turn.
  await pause(0)
  // Repeat until no bucket needs the old segments. A snapshot that was still arriving starts in an old segment, and its
  // bucket can be renewed only after it is complete.
  for (let needed = writer.neededBy(last); needed.length > 0; needed = writer.neededBy(last)) {
    host.renew(needed.slice(0, RENEWALS_MAX))
    await pause(LOOK_MS)
  }
  rotate('ends')
  while ((await listSegments(dir, nodeLogFileSystem)).some(({number}) => number <= last)) await pause(LOOK_MS)
}
