import {open} from 'node:fs/promises'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {QuickSync} from '../../src/disk/quick-sync.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'

const NO_FILE = 1_000_000
/** Longer than a busy machine takes for a sync. */
const LONG_MS = 10_000

async function ready(waitMs: number): Promise<QuickSync> {
  const sync = new QuickSync(waitMs)
  await waitFor('its thread runs', () => sync.isReady)
  return sync
}

test('a file is durable when it returns', async () => {
  const {path} = tempDir('quick-sync')
  const file = await open(join(path, 'file'), 'a')
  const sync = await ready(LONG_MS)
  for (let i = 0; i < 20; i++) {
    await file.write('x')
    expect(sync.sync(file.fd)).toBeNull()
  }
  await file.close()
  expect(() => sync.sync(NO_FILE)).toThrow(expect.objectContaining({code: 'EBADF'}))
})

test('a slow sync reports its end later, and no other sync blocks meanwhile', async () => {
  const {path} = tempDir('quick-sync')
  const file = await open(join(path, 'file'), 'a')
  const sync = await ready(0)
  let late = 0
  for (let i = 0; i < 20; i++) {
    await file.write('x')
    const rest = sync.sync(file.fd)
    if (rest === null) continue
    late++
    expect(sync.isReady).toBe(false)
    await rest
    await waitFor('it is used again', () => sync.isReady)
  }
  expect(late).toBeGreaterThan(0)
  await file.close()
  const failure = await Promise.resolve()
    .then(() => sync.sync(NO_FILE))
    .catch((error: unknown) => error)
  expect(failure).toMatchObject({code: 'EBADF'})
})
