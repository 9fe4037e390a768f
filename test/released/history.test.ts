/**
 * The history as feature level 7 stores it: stamped entries of the Raft log, and the snapshot of the map that they lead
 * to.
 */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../src/core/cluster/map/entry.ts'
import {Events} from '../../src/core/cluster/events/events.ts'

const STORED = JSON.parse(readFileSync(new URL('history.json', import.meta.url), 'utf8')) as {
  readonly entries: readonly object[]
  readonly snapshot: {readonly history: {readonly events: readonly object[]}}
}

test('the snapshot opens with its events, and the entries give the same ones, whatever their wording', () => {
  const {events} = STORED.snapshot.history
  expect(ClusterMap.fromSnapshot(JSON.stringify(STORED.snapshot)).history.after(0)).toEqual(events)
  const map = new ClusterMap()
  const replay = new Events({cluster: null, effects: {time: 0}, diskProblem: ''}, 0)
  for (const entry of STORED.entries) replay.apply(map, parseEntry(JSON.stringify(entry))!)
  expect(map.history.after(0)).toEqual(events.map((event) => ({...event, text: expect.any(String)})))
  expect(map.history.lastId).toBe(6)
})
