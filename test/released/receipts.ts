/**
 * Format 4 of logs and format 6 of savefiles. `node test/released/receipts.ts` made receipts.json.zst: the log and the
 * savefile of a master that has run forwarded writes before and after a snapshot, and what clients read from it.
 */
import {cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {tagPrefix} from '../../src/base/database-tag.ts'
import {NodeProcess} from '../e2e/support/processes.ts'
import {freePort} from '../support/ports.ts'
import {waitFor} from '../support/wait.ts'
import {pack} from './bundle.ts'
import {send} from './content.ts'

export const RECEIPTS_FIXTURE = join(import.meta.dirname, 'receipts.json.zst')

const WRITES = [
  ['INCR', 'n'],
  ['GET', 'n'],
  ['RPUSH', 'q', 'a', 'b'],
  ['BLPOP', 'q', '0'],
  ['MULTI'],
  ['INCR', 'n'],
  ['EXEC'],
]

export const RECEIPTS_READS = [['DBSIZE'], ['GET', `${tagPrefix(0)}n`], ['LRANGE', `${tagPrefix(0)}q`, '0', '-1']]

if (import.meta.main) {
  const work = mkdtempSync(join(tmpdir(), 'kv-release-'))
  const [live, kept] = [join(work, 'live'), join(work, 'kept')]
  const master = new NodeProcess(await freePort(), {dataDir: live, saveFile: join(live, 'kv.save'), fsync: 'always'})
  const entry = new NodeProcess(await freePort(), {dataDir: join(work, 'entry'), isVoterOnly: true, standalonePort: 0})
  try {
    await master.start([])
    await entry.start([master.port])
    await send(entry.standalonePort, WRITES)
    await send(master.port, [['BGREWRITEAOF']])
    const segments = (): string[] => readdirSync(join(live, 'log')).filter((name) => name.includes('.kvlog'))
    await waitFor('the snapshot is compressed', () =>
      /^\d+[2-9]\.kvlog\.zst,\d+\.kvlog$/.test(segments().sort().join()),
    )
    await send(entry.standalonePort, WRITES)
    await send(master.port, [['SAVE']])
    for (const name of ['log', 'kv.save'])
      cpSync(join(live, name), join(kept, name), {recursive: true, filter: (path) => !path.includes('lock')})
    writeFileSync(join(kept, 'content.json'), JSON.stringify(await send(master.port, RECEIPTS_READS)))
    pack(kept, RECEIPTS_FIXTURE)
  } finally {
    await Promise.all([master, entry].filter(({isRunning}) => isRunning).map((node) => node.kill()))
    rmSync(work, {recursive: true})
  }
}
