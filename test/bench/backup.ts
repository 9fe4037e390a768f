/** `npm run bench:backup [MB]`: the time, the size and the longest pause of a backup, and the time of its restore. Default 1,000 MB. */
import {tryBackup} from '../e2e/support/backup-trial.ts'

console.log(await tryBackup({megabytes: Number(process.argv[2] ?? 1_000), restoreInto: [1, 5], maxPauseMs: 100}))
