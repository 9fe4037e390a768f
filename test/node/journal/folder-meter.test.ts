import {writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {FolderMeter} from '../../../src/node/journal/folder-meter.ts'
import {makeFolder} from '../folder.ts'

test('a rewrite sets the base size, also if the folder has grown since the last measurement', async () => {
  const dir = makeFolder()
  const meter = new FolderMeter(dir, () => Promise.resolve())
  const resize = (bytes: number): void => writeFileSync(join(dir, 'segment'), Buffer.alloc(bytes))
  resize(10)
  await meter.look()
  resize(50)
  await meter.look()
  expect([meter.baseBytes, meter.bytes]).toEqual([10, 50])
  resize(70)
  await meter.rewritten()
  expect([meter.baseBytes, meter.bytes]).toEqual([70, 70])
})
