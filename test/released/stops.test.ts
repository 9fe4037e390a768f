import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../src/core/cluster/map/entry.ts'
import {readStaleNote} from '../../src/datalog/stale-note.ts'
import {startKv} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {unpack} from './bundle.ts'
import {send} from './content.ts'
import {STALE_NOTE, STOPS_FIXTURE, type Step} from './stops.ts'

function unpacked(): string {
  const {path} = tempDir('released')
  unpack(STOPS_FIXTURE, path)
  return path
}

function inShort({members, catalog}: ClusterMap): string {
  const stops = members.map((member) => `${member!.stop ?? 'runs'}${member!.absence ? '+absence' : ''}`)
  return [...stops, catalog.restore?.name, ...catalog.settings.map(({name}) => name)].filter(Boolean).join(' ')
}

test('the entries and the snapshots of level 8 give the same stops and the same restore', () => {
  const steps = JSON.parse(readFileSync(join(unpacked(), 'steps.json'), 'utf8')) as Step[]
  const replayed = new ClusterMap()
  const states = steps.map(({entry, snapshot}) => {
    replayed.apply(parseEntry(JSON.stringify(entry))!)
    expect(ClusterMap.fromSnapshot(snapshot).toSnapshot()).toBe(replayed.toSnapshot())
    return inShort(replayed)
  })
  expect(states.slice(3)).toEqual([
    'runs runs runs kv.backup',
    'runs runs runs timeout',
    'runs runs restart+absence timeout',
    'runs runs restart+absence timeout',
    'runs runs restart timeout',
    'cluster+absence cluster+absence restart timeout',
    'drained+absence cluster+absence restart timeout',
  ])
})

test('version 1 of stale.json names its buckets', async () => {
  expect(await readStaleNote(unpacked())).toEqual(STALE_NOTE)
})

test.each(['log', 'kv.backup'])('the settings and the fsync mode come with the keys: %s', async (name) => {
  const node = await startKv({load: [join(unpacked(), name)], dataDir: tempDir('released').path})
  onTestFinished(() => node.stop())
  const replies = await send(node.port, [
    ['GET', 'key'],
    ['CONFIG', 'GET', 'timeout'],
    ['CONFIG', 'GET', 'appendfsync'],
  ])
  expect(replies.map((reply) => reply.split('\r\n').at(-2))).toEqual(['value', '30', 'always'])
})
