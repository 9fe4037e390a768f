/** A data dir of a cluster that has left a feature level is closed to whoever does not reach the new one. */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {FEATURE_LEVEL} from '../../../src/base/feature-level.ts'
import {RaftStore} from '../../../src/node/raft-store/raft-store.ts'
import {startKv} from '../../support/kv.ts'
import {tempDir} from '../../support/temp.ts'

const FORMAT_OFF = 3
const formatOf = (dir: string): number => readFileSync(join(dir, 'raft/facts'))[FORMAT_OFF]!

async function withFacts(level?: number): Promise<string> {
  const {path} = tempDir('level')
  const {store} = await RaftStore.open(path)
  await store.saveFacts({clusterId: 'c', ...(level !== undefined && {level})})
  await store.close()
  return path
}

test('what is kept says so by its format, from the second level on', async () => {
  expect(formatOf(await withFacts())).toBe(1)
  expect(formatOf(await withFacts(1))).toBe(1)
  const raised = await withFacts(2)
  expect(formatOf(raised)).toBe(2)
  const {store, facts} = await RaftStore.open(raised)
  await store.close()
  expect(facts).toEqual({clusterId: 'c', level: 2})
})

test('a node that does not reach the level of its cluster does not start, and says what to do', async () => {
  const dataDir = await withFacts(FEATURE_LEVEL + 1)
  const words = new RegExp(`at feature level ${FEATURE_LEVEL + 1}.*install the version`)
  await expect(startKv({dataDir})).rejects.toMatchObject({
    code: 'E_LEVEL',
    message: expect.stringMatching(words) as string,
  })
})
