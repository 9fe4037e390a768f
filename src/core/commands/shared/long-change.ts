/**
 * How a job changes a key whose records take many steps to write. The records form one group (changes/record-feed.ts).
 * No replica or log gets any of them before the job commits, and `longChange` is the only place where it does.
 */
import {NO_EXPIRY} from '../../../record/codec.ts'
import {OP_DELETE, OP_EXPIRE_AT} from '../../../record/op.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'

export interface Outcome {
  /** Applies the recorded changes to the keyspace, unless the steps have already done that. */
  readonly commit?: () => void
  /**
   * Undoes the steps' changes to the keyspace, when the job is cancelled or a step throws. It is never called once
   * `commit` has begun.
   */
  readonly undo?: () => void
}

/** Runs steps that write records, and commits them. The job must not yield afterwards. */
export function* longChange(
  {effects, change: {bucket}}: LockedKey,
  steps: Steps<unknown>,
  {commit, undo}: Outcome,
): Steps {
  let isRecorded = false
  try {
    effects.beginLong(bucket)
    for (const cost of steps) {
      effects.stepLong(bucket)
      yield cost
    }
    isRecorded = true
  } finally {
    if (!isRecorded) {
      effects.cancelLong(bucket)
      undo?.()
    }
  }
  commit?.()
  effects.endLong(bucket)
}

/** The outcome for a large value that was built outside the index: it replaces the key's value, or it is freed. */
export function putOrDrop(key: LockedKey, value: number): Outcome {
  const {effects, change} = key
  return {
    commit: () => effects.put(change.bucket, key.find(), value),
    undo: () => effects.keyspace.dropDetached(value),
  }
}

/** The records that give the key a new value: DELETE of the old one, the records of `parts`, and the expiry. */
export function* recordValue(key: LockedKey, until: number, parts: Steps<unknown>): Steps {
  const {effects, change} = key
  change.op = OP_DELETE
  if (key.find() !== 0) effects.record(change)
  yield* parts
  change.op = OP_EXPIRE_AT
  change.at = until
  if (until !== NO_EXPIRY) effects.record(change)
}

/**
 * Replaces the key's value with a large one that is in no index, and takes over that value. `parts` records its parts,
 * and may add them as it goes.
 */
export function storeLarge(key: LockedKey, value: number, until: number, parts: Steps<unknown>): Steps {
  return longChange(key, recordValue(key, until, parts), putOrDrop(key, value))
}

/**
 * Replaces the key's value at once, so that a small one is packed. `fill` makes `key.change` each part in turn and
 * calls `add`. Without parts the key is deleted.
 */
export function storeSmall(key: LockedKey, until: number, fill: (add: () => void) => void): void {
  const {effects, change} = key
  const {usage} = effects.keyspace
  const used = usage.afterWrite(key.find())
  const wasThere = change.node !== 0
  const wasBlessed = effects.keyspace.blessed.hasKeyOf(change)
  effects.beginGroup()
  if (wasThere) effects.delete(change.bucket, change.node)
  change.node = 0
  fill(() => void (change.node = effects.apply(change)))
  usage.resume(change.node, used)
  if (change.node !== 0 && wasBlessed) effects.setBlessed(change.bucket, change.node, true)
  if (change.node !== 0 && until !== NO_EXPIRY) effects.setExpiry(change.bucket, change.node, until)
  effects.endGroup()
  if (change.node === 0 && !wasThere) key.missedDeletion()
}
