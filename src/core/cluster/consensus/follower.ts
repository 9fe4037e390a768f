/**
 * A follower's handling of the leader's entries and snapshots: how they change the log, and when it may reply. raft.ts
 * has already checked terms and roles.
 */
import type {RaftLog} from './log.ts'
import type {Output} from './output.ts'
import type {AppendMessage, RaftMessage, SnapshotMessage} from './types.ts'

/** Appends the leader's entries if they match our log, and replies. The message's term must equal ours. */
export function answerAppend(log: RaftLog, output: Output, from: string, message: AppendMessage): void {
  const {term, round, prevIndex, prevTerm, commit, entries} = message
  const reply = {type: 'appendReply', term, round, hintIndex: 0, hintTerm: 0} as const
  if (entries.length === 0 && output.isStuck(round)) {
    const index = log.lastTerm === term ? log.lastIndex : log.commitIndex
    output.send(from, {type: 'received', term, index}, 'nothing')
  }
  const accepted = log.accept(prevIndex, prevTerm, entries)
  if (accepted === null) {
    const hintIndex = log.lastWithTermUpTo(Math.min(prevIndex - 1, log.lastIndex), prevTerm)
    const hintTerm = log.termAt(hintIndex) ?? 0
    output.send(from, {...reply, ok: false, index: prevIndex, hintIndex, hintTerm}, 'term')
    return
  }
  const {match, hasChanged, truncatedFrom} = accepted
  if (truncatedFrom !== null) output.forgetFrom(truncatedFrom)
  // Beyond the match our log may hold entries that this leader will replace.
  log.commitTo(Math.min(commit, match))
  // Answer a heartbeat at once with the index that is durable so far, so that a slow disk does not delay it.
  if (hasChanged) output.send(from, {...reply, ok: true, index: match}, 'step')
  else output.send(from, {...reply, ok: true, index: Math.min(match, output.durableIndex)}, 'term')
}

/** Replaces the log with the leader's snapshot, unless our log already has every entry that the snapshot covers. */
export function answerSnapshot(log: RaftLog, output: Output, from: string, message: SnapshotMessage): void {
  const {term, round, snapshot} = message
  const {index} = snapshot
  if (log.termAt(index) === snapshot.term) {
    log.commitTo(index)
  } else if (index > log.commitIndex) {
    output.forgetFrom(log.commitIndex + 1)
    log.install(snapshot)
  }
  output.send(from, {type: 'snapshotReply', term, round, index}, 'step')
}

/**
 * Answers a request from an older term with our term, so that a leader steps down and a candidate catches up. Otherwise
 * a node that was cut off with a higher term could never rejoin: it follows no leader, and its pre-votes are ignored.
 * Replies from older terms are dropped.
 */
export function answerStale(term: number, output: Output, from: string, message: RaftMessage): void {
  if (message.type === 'append' || message.type === 'snapshot') {
    const reply = {type: 'appendReply', term, round: message.round, ok: false} as const
    output.send(from, {...reply, index: 0, hintIndex: 0, hintTerm: 0}, 'nothing')
  } else if (message.type === 'vote') {
    output.send(from, {type: 'voteReply', term, granted: false}, 'nothing')
  } else if (message.type === 'preVote') {
    output.send(from, {type: 'preVoteReply', term, granted: false}, 'nothing')
  }
}
