/**
 * Format 3 of logs and format 5 of savefiles. `node test/released/parts.ts` made parts.json.zst: a node's log with a
 * compressed snapshot and changes behind it, its savefile, and what clients read from it.
 */
import {cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {startKv} from '../support/kv.ts'
import {waitFor} from '../support/wait.ts'
import {pack} from './bundle.ts'
import {send} from './content.ts'
import {CODE, TYPE_READS, TYPE_WRITES} from './types.ts'

export const PARTS_FIXTURE = join(import.meta.dirname, 'parts.json.zst')

const MEMBERS = Array.from({length: 700}, (_, i) => `${i}`)
const IN_SNAPSHOT = [
  ['HSET', 'small', 'a', '1', 'long', 'x'.repeat(200)],
  ['PEXPIREAT', 'small', '9000000000000'],
  ['HSET', 'large', ...MEMBERS.flatMap((member) => [member, member])],
  ['HPEXPIREAT', 'large', '9000000000000', 'FIELDS', '1', '7'],
]
const BEHIND_SNAPSHOT = [
  ['HSET', 'small', 'a', '2', 'b', '3'],
  ['RPUSH', 'list', ...MEMBERS],
  ['ZADD', 'scores', '7', 'x', '8', 'y'],
]

export const PARTS_READS = [
  ...TYPE_READS,
  ['HMGET', 'small', 'a', 'b', 'long'],
  ['PEXPIRETIME', 'small'],
  ['HMGET', 'large', ...MEMBERS],
  ['HPEXPIRETIME', 'large', 'FIELDS', '2', '7', '8'],
]

if (import.meta.main) {
  const work = mkdtempSync(join(tmpdir(), 'kv-release-'))
  const [live, kept] = [join(work, 'live'), join(work, 'kept')]
  const node = await startKv({dataDir: live, saveFile: join(live, 'kv.save'), fsync: 'always'})
  await send(node.port, [...TYPE_WRITES, ...CODE, ...IN_SNAPSHOT, ['BGREWRITEAOF']])
  const segments = (): string[] => readdirSync(join(live, 'log')).filter((name) => name.includes('.kvlog'))
  await waitFor('the snapshot is compressed', () => /^\d+[2-9]\.kvlog\.zst,\d+\.kvlog$/.test(segments().sort().join()))
  await send(node.port, [...BEHIND_SNAPSHOT, ['SAVE']])
  for (const name of ['log', 'kv.save'])
    cpSync(join(live, name), join(kept, name), {recursive: true, filter: (path) => !path.includes('lock')})
  writeFileSync(join(kept, 'content.json'), JSON.stringify(await send(node.port, PARTS_READS)))
  await node.stop()
  pack(kept, PARTS_FIXTURE)
  rmSync(work, {recursive: true})
}
