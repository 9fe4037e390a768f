/** The requests for the master of a transaction's home: the decision, and other masters' questions about it. */
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {ASK_FINISHED, ASK_OUTCOME} from '../../execution/commit/outcomes.ts'
import {decodeFrames} from '../../execution/pubsub/message.ts'
import {CONTROL_FORGET, numbersOf} from '../branch-protocol.ts'
import {NOTE_DECIDED, writeNote} from '../stream-protocol.ts'
import type {Commits} from '../../execution/commit/commits.ts'
import type {Context} from '../../execution/context.ts'

/**
 * CONTROL_DECIDE, as a write of the session's batch. The home's changes, the decision and the receipt are one group
 * of records. NOTE_DECIDED precedes the reply: it has the time of the commit, or 0 if the transaction is aborted.
 */
export function decide(c: Context, commits: Commits, [id, time, buckets]: readonly string[]): void {
  const {engine, session, request, out} = c
  const {pubsub} = engine
  const {buf, off, len} = request
  const argument = (i: number): Buffer => buf.subarray(off[i], off[i]! + len[i]!)
  const batch = session.batch!
  const branch = commits.homeBranch(id!)
  const isCommitted = branch !== undefined && branch.canDecide && branch.home.bucket === batch.bucket
  if (isCommitted) {
    branch.decide(Number(time), numbersOf(buckets), () => {
      commits.outcomes.release(batch.bucket)
      batch.record(len[3] === 0 ? null : [argument(3)])
    })
    for (const {channel, payload, audience} of decodeFrames(argument(4))) pubsub.publish(channel, payload, audience)
  }
  if (!commits.isBuggy('tells-early')) engine.gate?.touch(batch.bucket, true)
  writeNote(out, NOTE_DECIDED, () => out.raw(Buffer.from(isCommitted ? time! : '0')))
  out.ok()
}

/** Returns false if there is no such control request. */
export function answerQuestion({out}: Context, {outcomes}: Commits, kind: string, words: readonly string[]): boolean {
  if (kind === CONTROL_FORGET) {
    for (let i = 0; i < words.length; i += 2) outcomes.forget(Number(words[i]), words[i + 1]!)
    out.ok()
  } else if (kind === ASK_FINISHED) out.integer(Number(outcomes.hasFinished(words[0]!, numbersOf(words[1]))))
  else if (kind !== ASK_OUTCOME) return false
  else {
    const time = outcomes.outcome({id: words[0]!, bucket: Number(words[1]), epoch: Number(words[2])})
    if (time === null) out.error(ERR_NO_MASTER)
    else out.integer(time)
  }
  return true
}
