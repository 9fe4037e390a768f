/** The errors of a backup that cannot be opened. */
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {backupHeader} from '../../src/backup/reader.ts'
import {makeFolder} from '../node/folder.ts'

test('the hint for a missing backup is about its path, not about permissions', async () => {
  await expect(backupHeader(join(makeFolder(), 'none'))).rejects.toMatchObject({
    code: 'E_BACKUP',
    hint: 'Check the path, and the disk that it is on.',
  })
})
