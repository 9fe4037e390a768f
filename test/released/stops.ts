/**
 * Planned stops and a restore as feature level 8 stores them. `node test/released/stops.ts` made stops.json.zst:
 *
 *   steps.json    entries of the Raft log, each with the snapshot of the map after it
 *   log/          a node's log, which has the cluster's settings
 *   kv.backup     a backup that has them too
 *   stale.json    the note of a log with stale copies
 */
import {cpSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {writeStaleNote} from '../../src/datalog/stale-note.ts'
import {backUp} from '../tools/backup/support.ts'
import {startKv} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {pack} from './bundle.ts'
import {send} from './content.ts'
import type {MapEntry} from '../../src/core/cluster/map/entry.ts'

export const STOPS_FIXTURE = join(import.meta.dirname, 'stops.json.zst')
export const STALE_NOTE = {clusterId: 'c'.repeat(40), buckets: [0, 1, 2, 200]}

export interface Step {
  readonly entry: MapEntry
  readonly snapshot: string
}

function entries(): object[] {
  const members = [0, 1, 2].map((i) => ({
    ...{id: String(i).repeat(40), incarnation: `${String(i).repeat(16)}0008`, isVoterOnly: false, hasDataDir: true},
    ...{host: `10.0.0.${i}`, port: 7000, peerHost: `10.0.0.${i}`, peerPort: 17_000},
  }))
  const [first, second, third] = members.map(({id: node, incarnation}) => ({node, incarnation}))
  const restore = {token: 'a', revision: 1, source: 'f00d', name: 'kv.backup', startedAt: 1, isWriting: true}
  const settings = [{name: 'timeout', value: '30', token: '0000000b'}]
  const added = {scripts: [], libraries: [], users: [], databaseTags: [1, 0], settings, databaseEvents: 3}
  const restart = {type: 'stopping', ...third, mode: 'restart', waitMs: 300_000, minCopies: 1}
  return [
    {type: 'genesis', clusterId: STALE_NOTE.clusterId, replicas: 1, member: members[0], level: 8, fsync: 'everysec'},
    ...members.slice(1).map((member) => ({type: 'joined', member})),
    {type: 'restoration', version: 0, token: '0000000a', restore: {...restore, into: {database: 3, tag: 3}}},
    {type: 'restoration', version: 1, token: '0000000b', restore: null, added},
    {...restart, voters: members.map(({id}) => id)},
    {type: 'away', ...third},
    {type: 'away-ended', ...third, isOverdue: true},
    {type: 'cluster-stop', ...second, waitMs: 300_000},
    {type: 'drained', ...first},
  ].map((entry, i) => ({...entry, stamp: {time: 1_800_000_000_000 + i}}))
}

if (import.meta.main) {
  const {path} = tempDir('release')
  const map = new ClusterMap()
  const steps = (entries() as MapEntry[]).map((entry): Step => {
    map.apply(entry)
    return {entry, snapshot: map.toSnapshot()}
  })
  writeFileSync(join(path, 'steps.json'), JSON.stringify(steps))
  await writeStaleNote(path, STALE_NOTE)
  const dataDir = tempDir('release').path
  const standalonePort = await freePort()
  const node = await startKv({dataDir, standalonePort, fsync: 'always'})
  await send(standalonePort, [['CONFIG', 'SET', 'timeout', '30']])
  await send(node.port, [['SET', 'key', 'value']])
  await backUp(node.port, {path: join(path, 'kv.backup')})
  cpSync(join(dataDir, 'log'), join(path, 'log'), {recursive: true})
  await node.stop()
  pack(path, STOPS_FIXTURE)
}
