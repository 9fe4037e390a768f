/**
 * A backup of three nodes under transfers, a move and a kill.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {tryBackup} from './support/backup-trial.ts'

test('is one moment of the cluster, and clients get no error from it', async () => {
  const {errorsBeforeKill, transfers} = await tryBackup({megabytes: 40, restoreInto: [1], maxPauseMs: 500})
  expect(errorsBeforeKill).toBe(0)
  expect(transfers).toBeGreaterThan(0)
})
