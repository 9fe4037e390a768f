/** The time, the size and the longest pause of a backup, and the time of its restore. */
import {tryBackup} from '../e2e/support/backup-trial.ts'
import type {PartOptions} from './options.ts'

export async function runBackup({bytes = 1e9}: PartOptions): Promise<void> {
  console.log(await tryBackup({megabytes: Math.ceil(bytes / 1e6), restoreInto: [1, 5], maxPauseMs: 100}))
}
