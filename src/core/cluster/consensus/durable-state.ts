/**
 * Raft's state on disk, as data: the initial state, and how a write changes it. The storage driver, the simulator and
 * the tests share this one interpretation of `RaftWrite`.
 */
import {assert} from '../../../base/assert.ts'
import type {RaftState, RaftWrite} from './types.ts'

/** The state of a joining node, which waits for a leader to send it the log. */
export const EMPTY_STATE: RaftState = {term: 0, vote: null, snapshot: null, entries: []}

/** The state of a new cluster whose only voter is `id`. The host must make it durable before it starts Raft. */
export function bootstrapState(id: string): RaftState {
  const data = JSON.stringify({voters: [id], learners: []})
  return {term: 1, vote: null, snapshot: null, entries: [{index: 1, term: 1, kind: 'config', data}]}
}

/** The durable state after one more write. Changes neither argument. */
export function applyWrite(state: RaftState, write: RaftWrite): RaftState {
  const snapshot = write.snapshot ?? state.snapshot
  const start = snapshot?.index ?? 0
  const end = Math.min(write.truncateFrom ?? Infinity, write.entries[0]?.index ?? Infinity)
  const kept = state.entries.filter(({index}) => index > start && index < end)
  const entries = [...kept, ...write.entries]
  const gap = entries.findIndex(({index}, i) => index !== start + 1 + i)
  assert(gap === -1, 'a write leaves no gap in the log')
  return {term: write.term, vote: write.vote, snapshot, entries}
}
