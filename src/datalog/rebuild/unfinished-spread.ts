/** The message for users while `kv database spread` has begun and not finished. */
import {spreadDatabase, type DatabaseLayout, type SpreadPhase} from '../../base/spread.ts'
import {KvError} from '../../errors.ts'

export function unfinishedText(database: number, phase: SpreadPhase): string {
  const effect = {moving: 'takes no requests', cleaning: 'still has its old keys'}[phase as string] ?? 'takes no writes'
  return `Database ${database} is being spread, and ${effect} until that has finished.`
}

/** For a tool that reads or writes stored keys, which may be under either name meanwhile. Errors: E_TARGET. */
export function requireSettled(layout: DatabaseLayout): void {
  const phase = layout.spread?.phase ?? 'done'
  if (phase === 'done') return
  const database = spreadDatabase(layout)!
  throw new KvError(
    'E_TARGET',
    unfinishedText(database, phase),
    `Wait for \`kv database spread ${database}\`, or run it again.`,
  )
}
