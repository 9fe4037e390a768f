/**
 * `kv migrate abort`: lifts a fence, stops the follower, and deletes the copy, which would only grow stale. Each step
 * may be repeated.
 */
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {KvError} from '../../errors.ts'
import {isActive, isHeld, withSubscribersDropped, type Fenced, type Migration} from '../../protocol/migration.ts'
import {counted} from '../text/units.ts'
import {removeMarks} from './cutover.ts'
import {giveUpCutover, liftCommand} from './fence.ts'
import {impatientSender} from './bucket-sender.ts'
import {newId, type Target} from './target.ts'
import type {Source} from './source.ts'

export interface AbortOptions {
  readonly target: Target
  readonly source: Source
  readonly migration: Migration
  /** Errors: E_REFUSED. */
  readonly confirm: (text: string) => Promise<void>
}

/** Returns the servers whose fence it could not lift. Errors: E_MIGRATION, E_REFUSED, those of the connections. */
export async function abortMigration({target, source, confirm, ...options}: AbortOptions): Promise<Fenced[]> {
  let {migration} = options
  // Lift the fence before asking for any confirmation, because the old server must take writes again.
  const hasFence = isHeld(migration) || migration.fenced.length > 0
  if (hasFence) migration = await giveUpCutover(target, source, migration)
  refuseCutover(migration)
  const {fenced} = migration
  if (fenced.length > 0) {
    const byHand = fenced.map(liftCommand).join('; ')
    await confirm(
      `Some old servers do not answer or require a password, and may stay fenced. To lift that by hand: ${byHand}.`,
    )
  }
  const clients = (await target.askAll('STATE')).reduce((sum, state) => sum + (state?.passing.clients ?? 0), 0)
  if (clients > 0 && migration.phase !== 'aborting') {
    const lifted = hasFence && fenced.length === 0 ? 'The fence is lifted. ' : ''
    await confirm(
      `${lifted}kv still forwards the commands of ${counted(clients, 'client')}, which would then see empty databases.`,
    )
  }
  const follower = newId()
  await target.change((now) => {
    refuseCutover(now!)
    return isActive(now) ? {phase: 'aborting', follower, ...withSubscribersDropped(now)} : null
  })
  await impatientSender({target, follower}).clear(parseBuckets(migration.buckets)!, follower)
  await target.change((now) => (now?.follower === follower ? {phase: 'aborted', fenced: []} : null))
  await removeMarks(target, migration)
  return [...fenced]
}

export function refuseCutover(migration: Migration): void {
  if (isHeld(migration)) throw new KvError('E_MIGRATION', 'Another cutover is under way.', 'See `kv migrate status`.')
  if (migration.phase !== 'done') return
  const text = 'The cutover is done, and the old server lacks the writes since then.'
  throw new KvError('E_MIGRATION', text, 'To go back, stop the writers and load `kv export FILE` into it.')
}
