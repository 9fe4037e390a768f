/**
 * The metadata of a Raft entry: when it was proposed, by whom, and why. The map cannot read a clock, so the leader
 * writes the time into each entry, and every node derives the same events from it. Entries that were stored below
 * feature level 7 have no stamp.
 */
import {FAILURE_TIMEOUT_MS} from '../../../constants.ts'
import type {MapEntry} from './entry.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'

/** The causes for which a node is declared down, each with its text for events. */
export const CAUSES = {
  disconnected: 'its connection closed',
  silent: 'it stopped answering',
  restarted: 'its process ended',
} as const

export type Failure = Pick<EventFacts, 'cause' | 'durationMs'>

/** True if the node still answered when it was declared down, but too late for any lease. */
export function wasTooSlow({cause, durationMs = Infinity}: Failure): boolean {
  return cause === 'silent' && durationMs < FAILURE_TIMEOUT_MS / 2
}

/** The leader's last observation of a process that an entry declares down or replaces. */
export interface Silence {
  readonly node: string
  /** The time since the process last answered. Absent if this leader has never heard from it. */
  readonly ms?: number
  readonly cause: keyof typeof CAUSES
}

export interface Stamp {
  /** Unix ms; the leader sets it. */
  readonly time?: number
  /** The client that requested the entry. The node that the client is connected to sets it. */
  readonly by?: string
  readonly silences?: readonly Silence[]
}

/** Entries come from disks and peers, so a field of the wrong type counts as absent. */
export function stampOf(entry: MapEntry): Stamp {
  const {time, by, silences} = (entry as {readonly stamp?: Stamp | null}).stamp ?? {}
  const isSilence = (one: Partial<Silence> | null): boolean =>
    typeof one?.node === 'string' && Object.hasOwn(CAUSES, one.cause ?? '') && Number.isSafeInteger(one.ms ?? 0)
  return {
    ...(Number.isSafeInteger(time) && {time: time!}),
    ...(typeof by === 'string' && {by}),
    ...(Array.isArray(silences) && silences.every(isSilence) && {silences}),
  }
}
