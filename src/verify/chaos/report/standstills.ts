/**
 * Finds the times in which no client got a good reply. The outages of keys miss most of them: while all nodes are down the clients slow down, and try no
 * key often enough to prove that it was unavailable throughout.
 */
import type {RunRecord} from '../run-record.ts'

export interface Standstill {
  readonly beganMs: number
  readonly endedMs: number
}

/** In whole samples, so each may have lasted up to two seconds longer. */
export function standstills({samples, sittings = []}: Pick<RunRecord, 'samples' | 'sittings'>): Standstill[] {
  const found: {beganMs: number; endedMs: number}[] = []
  for (const {beganMs, workedMs} of sittings) {
    let previousMs = beganMs
    for (const {atMs, ok} of samples) {
      if (atMs <= beganMs || atMs > beganMs + workedMs) continue
      const last = found.at(-1)
      if (ok === 0 && last?.endedMs === previousMs) last.endedMs = atMs
      else if (ok === 0) found.push({beganMs: previousMs, endedMs: atMs})
      previousMs = atMs
    }
  }
  return found
}
