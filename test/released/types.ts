/**
 * The records and functions that feature level 5 brought, as version 0.5 stores them. `node test/released/types.ts`
 * made types.json.zst: a node's log, its savefile, and what clients read from it.
 */
import {cpSync, mkdtempSync, rmSync, writeFileSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {startKv} from '../support/kv.ts'
import {pack} from './bundle.ts'
import {send} from './content.ts'

export const TYPES_FIXTURE = join(import.meta.dirname, 'types.json.zst')

export const requestsOf = (text: string): string[][] => text.split(';').map((line) => line.trim().split(' '))

export const TYPE_WRITES = requestsOf(`
  RPUSH list a b c d e f; LINSERT list BEFORE d x; LPOP list; LTRIM list 0 3; LPUSH list y;
  SADD set 1 2 3; SREM set 2; ZADD scores 1.5 a -inf b 3 c; ZREM scores c;
  XADD stream 1-1 f a; XADD stream 2-1 f b; XADD stream 3-1 f c; XADD stream 4-1 f d; XTRIM stream MAXLEN 3; XDEL stream 4-1;
  XGROUP CREATE stream group 0; XREADGROUP GROUP group ada STREAMS stream >; XACK stream group 2-1;
  SETRANGE bits 300 end; SETBIT bits 7 1; PFADD visitors a b c; GEOADD places 8.54 47.37 zurich`)
export const CODE = [
  ['FUNCTION', 'LOAD', "#!lua name=shop\nredis.register_function('price', function() return '3 €' end)"],
  ['SCRIPT', 'LOAD', 'return 1'],
]

export const TYPE_READS = requestsOf(`
  DBSIZE; LRANGE list 0 -1; SMEMBERS set; ZRANGE scores 0 -1 WITHSCORES; XRANGE stream - +; XINFO GROUPS stream;
  XPENDING stream group; GET bits; PFCOUNT visitors; GEOHASH places zurich; FCALL price 0; FUNCTION LIST WITHCODE`)

/** Packs the log and the savefile of a node after the writes, with its replies to the reads. */
export async function recordFixture(fixture: string, writes: string[][], reads: string[][]): Promise<void> {
  const work = mkdtempSync(join(tmpdir(), 'kv-release-'))
  const [live, kept] = [join(work, 'live'), join(work, 'kept')]
  const node = await startKv({dataDir: live, saveFile: join(live, 'kv.save'), fsync: 'always'})
  await send(node.port, [...writes, ['SAVE']])
  for (const name of ['log', 'kv.save'])
    cpSync(join(live, name), join(kept, name), {recursive: true, filter: (path) => !path.includes('lock')})
  writeFileSync(join(kept, 'content.json'), JSON.stringify(await send(node.port, reads)))
  await node.stop()
  pack(kept, fixture)
  rmSync(work, {recursive: true})
}

if (import.meta.main) await recordFixture(TYPES_FIXTURE, [...TYPE_WRITES, ...CODE], TYPE_READS)
