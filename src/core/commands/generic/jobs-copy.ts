/**
 * Jobs that write a large value under another key: COPY and RENAME. They write their records while they walk the
 * value's parts, but change the keyspace atomically in the last step. Until then SCAN and snapshots see the old state.
 */
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {longChange, recordValue, storeLarge} from '../shared/long-change.ts'
import {costOfPart, walkParts} from '../shared/walk-parts.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'

/** Copies key argument 1 to key argument 2. */
export function startCopy(c: Context): void {
  const [source, target] = [new LockedKey(c, 1), new LockedKey(c, 2)]
  startSteps(c, {isReadOnly: false}, (job) => copy(job, source, target))
}

/** Renames key argument 1 to key argument 2. `isNew`: RENAMENX, whose reply is a number. */
export function startRename(c: Context, isNew: boolean): void {
  const [source, target] = [new LockedKey(c, 1), new LockedKey(c, 2)]
  startSteps(c, {isReadOnly: false}, (job) => rename(job, source, target, isNew))
}

function* copy(job: JobContext, source: LockedKey, target: LockedKey): Steps<ReplyHead> {
  const {effects, change} = target
  const parts = effects.keyspace.types.of(source.find()).parts!
  const until = (change.at = expireAt(effects.keyspace.memory, source.find()))
  const value = parts.make(change)
  const copying = walkParts(job, parts, source, change, (part) => {
    job.spend(1 + costOfPart(part))
    effects.record(part)
    parts.add(value, part)
  })
  yield* storeLarge(target, value, until, copying)
  effects.setBlessed(change.bucket, value, effects.keyspace.blessed.hasKeyOf(source.change))
  target.notify(EVENT_GENERIC, 'copy_to')
  return (out) => out.integer(1)
}

/** The parts are only recorded. They move as they are, with their table. */
function* rename(job: JobContext, source: LockedKey, target: LockedKey, isNew: boolean): Steps<ReplyHead> {
  const {effects, change} = target
  const {types, memory} = effects.keyspace
  function* recordParts(): Steps {
    effects.recordGone(change.bucket, source.find())
    yield* walkParts(job, types.of(source.find()).parts!, source, change, (part) => {
      job.spend(1 + costOfPart(part))
      effects.record(part)
    })
  }
  const commit = (): void => {
    target.find()
    effects.moveKey(change, source.find())
  }
  yield* longChange(target, recordValue(target, expireAt(memory, source.find()), recordParts()), {commit})
  source.notify(EVENT_GENERIC, 'rename_from')
  target.notify(EVENT_GENERIC, 'rename_to')
  return (out) => (isNew ? out.integer(1) : out.ok())
}
