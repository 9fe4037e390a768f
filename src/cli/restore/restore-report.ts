/** The progress lines and the final report of `kv restore`. */
import {eventLine} from '../../base/monitoring/cluster-event.ts'
import {printable} from '../../base/monitoring/printable.ts'
import {counted, formatBytes, formatCount} from '../../tools/text/units.ts'
import {progressBar} from '../output/progress.ts'
import type {RestorePhase, RestoreResult} from '../../tools/restore/restore.ts'
import type {UndoPlan, UndoResult} from '../../tools/restore/undo.ts'

export function progressLine(phase: RestorePhase, done: number, total: number): string {
  if (phase === 'scan') return `Scanning ${progressBar(done, total)}`
  if (phase === 'read') return `Reading ${progressBar(done, total)}`
  if (phase === 'write') return `Writing ${progressBar(done, total)}, ${formatCount(done)} of ${counted(total, 'key')}`
  return phase === 'place' ? 'Checking the memory of the nodes' : 'Verifying'
}

/** `into`: the database, if only one was restored. */
export function restoreLines(result: RestoreResult, into: number | undefined, isDryRun: boolean): string[] {
  const {source, keys, expired, memoryBytes, outlook} = result
  const functions = source.catalog?.libraries.flatMap((library) => library.functions).length ?? 0
  const more = outlook ? `, ${counted(outlook.users.length, 'user')} and ${counted(functions, 'function')}` : ''
  const where = into === undefined ? '' : ` into database ${into}`
  const fsync = source.catalog?.config?.fsync
  return [
    `${isDryRun ? 'Would restore' : 'Restored'} ${counted(keys, 'key')}${more}${where}, as of ${new Date(source.asOf).toISOString()}.`,
    ...(expired > 0 ? [`${counted(expired, 'more key')} had expired.`] : []),
    ...(outlook && fsync ? [`Settings: ${[`fsync ${fsync}`, ...outlook.settings].join(', ')}.`] : []),
    `One copy takes ${formatBytes(memoryBytes)} of memory. ${isDryRun ? 'It fits.' : 'Every bucket has the checksum of the source.'}`,
  ]
}

/** Remarks on how the restored cluster differs from the one that wrote the source. */
export function restoreRemarks({source, outlook, remarks}: RestoreResult): string[] {
  if (!outlook) return [...remarks]
  const {keptUsers, skippedSettings} = outlook
  const writer = source.kind === 'savefile' ? 'A savefile has' : `kv 0.7 or older wrote this ${source.kind}, so it has`
  const lacks = `${writer} no settings and no fsync mode. The cluster keeps its own: see \`kv config get\` and \`kv cluster fsync\`.`
  return [
    ...remarks,
    ...(source.catalog?.config ? [] : [lacks]),
    ...skippedSettings.map(({name, value, why}) => `Did not set ${name} to ${value}: ${why}.`),
    ...(keptUsers.length > 0 ? [`The cluster keeps its own definition of these users: ${keptUsers.join(', ')}.`] : []),
  ]
}

/** For --json. */
export function restoreJson(result: RestoreResult): object {
  const {source, keys, expired, memoryBytes, isResumed, outlook} = result
  const {users = [], keptUsers = [], settings = [], skippedSettings = []} = outlook ?? {}
  const catalog = outlook ? source.catalog : undefined
  return {
    ...{asOf: new Date(source.asOf).toISOString(), keys, expired, memoryBytes, resumed: isResumed},
    ...{users, keptUsers, libraries: catalog?.libraries.map(({name}) => name) ?? []},
    ...{settings, skippedSettings, fsync: catalog?.config?.fsync ?? null, remarks: restoreRemarks(result)},
  }
}

/** Describes what an undo is about to do. */
export function undoPlanLines({events, databases, keys, expired, memoryBytes, remarks}: UndoPlan): string[] {
  const where = databases.length === 0 ? '' : ` into database${databases.length > 1 ? 's' : ''} ${databases.join(', ')}`
  return [
    ...events.map(
      (event) => `Event ${event.id}, at ${new Date(event.time).toISOString()}: ${printable(eventLine(event))}`,
    ),
    ...remarks,
    keys === 0
      ? 'No key is left to bring back: all have expired, or were written or deleted since.'
      : `This brings ${counted(keys, 'key')} (${formatBytes(memoryBytes)}) back${where}. Keys that were written or deleted since stay as they are.`,
    ...(expired > 0 ? [`${counted(expired, 'key')} would have expired by now.`] : []),
  ]
}

export function undoLine({keys, kept}: UndoResult, isDryRun: boolean): string {
  const meanwhile = kept > 0 ? ` ${formatCount(kept)} more were written or deleted meanwhile, and stay so.` : ''
  return `${isDryRun ? 'Would bring' : 'Brought'} back ${counted(keys - kept, 'key')}.${meanwhile}`
}

export function undoJson({events, keys, kept, ...rest}: UndoResult): object {
  return {undone: events.map(({id}) => id), keys: keys - kept, kept, ...rest}
}
