/**
 * Raft logs that cross feature levels give the maps that 0.9 made of them. level-rules.json.zst has the log of a real
 * cluster that ran 0.2 to 0.8, and short logs whose entries have another effect below some level than at it.
 */
import {expect, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry, type MapEntry} from '../../src/core/cluster/map/entry.ts'
import {readJson} from './bundle.ts'
import type {FsyncMode} from '../../src/base/fsync-mode.ts'

interface Step {
  readonly entry: MapEntry
  readonly isRefused: boolean
  /** The map's values after the entry. */
  readonly level: number
  readonly syncMode: FsyncMode
}

interface Log {
  readonly name: string
  /** The snapshot of the map before the first step, if the log was compacted. */
  readonly start?: string
  readonly steps: readonly Step[]
  readonly snapshot: string
}

const LOGS = readJson<Log[]>(new URL('level-rules.json.zst', import.meta.url))

test.each(LOGS)('a stored Raft log gives the same map: $name', ({start, steps, snapshot}) => {
  const map = start === undefined ? new ClusterMap() : ClusterMap.fromSnapshot(start)
  const replayed = steps.map(({entry}): Step => {
    const {error} = map.apply(parseEntry(JSON.stringify(entry))!)
    return {entry, isRefused: error !== null, level: map.level, syncMode: map.syncMode}
  })
  expect(replayed).toEqual(steps)
  expect(map.toSnapshot()).toBe(snapshot)
})
