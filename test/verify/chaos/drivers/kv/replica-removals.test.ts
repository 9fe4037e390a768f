import {appendFileSync} from 'node:fs'
import {join} from 'node:path'
import {pino} from 'pino'
import {expect, onTestFinished, test} from 'vitest'
import {logEvent} from '../../../../../src/node/cluster/log-events.ts'
import {ReplicaRemovals} from '../../../../../src/verify/chaos/drivers/kv/replica-removals.ts'
import {tempDir} from '../../../../support/temp.ts'

function lineOf(time: number, peer: string, name: 'replica-removed' | 'link-broken' = 'replica-removed'): string {
  let line = ''
  logEvent(pino({timestamp: () => `,"time":${time}`}, {write: (text) => (line = text)}), name, {peer})
  return line
}

test("each replica's first removal since a time is found, once its line is complete", () => {
  const folder = tempDir('removals')
  onTestFinished(() => folder.remove())
  const path = join(folder.path, 'n1.log')
  const removals = new ReplicaRemovals(path)
  const since = (time: number): string[] => removals.since(time).map(({time, peer}) => `${peer} at ${time}`)
  expect(since(0)).toEqual([])

  const last = lineOf(50, 'c')
  const lines = [lineOf(10, 'a'), 'not JSON\n', lineOf(20, 'b', 'link-broken'), lineOf(30, 'a'), lineOf(40, 'a')]
  appendFileSync(path, lines.join('') + last.slice(0, 20))
  expect(since(20)).toEqual(['a at 30'])
  appendFileSync(path, last.slice(20))
  expect(since(31)).toEqual(['a at 40', 'c at 50'])
  expect(since(51)).toEqual([])
})
