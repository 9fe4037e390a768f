/** The rows about how soon a server has its data: from a journal of single writes, and from an RDB file. */
import {join} from 'node:path'
import {withConnection} from '../../support/raw-connection.ts'
import {tempDir} from '../../support/temp.ts'
import {bulkLoad, keysUpTo} from '../bulk-load.ts'
import {saveRdb, secondsToLoad} from '../log/rdb.ts'
import {median, onLoadCore} from '../processes.ts'
import {withServers, type Server} from '../server.ts'
import {restart} from './data.ts'
import {keyOf, Values} from './values.ts'
import type {Row, Run, Section} from './row.ts'

const ROUNDS = 3
const RESTART: Row = {name: 'strings of 100 B: restart after single writes', unit: 's', wanted: 2.5}
const RDB: Row = {name: 'strings of 100 B: RDB load with a data dir', unit: 's', wanted: 2.5}

function loadStrings(port: number, keys: number): Promise<void> {
  const values = new Values()
  return bulkLoad(port, () => ['SET', values.json(100)], keysUpTo(keys, keyOf))
}

/** A peer's log is the same however the writes came. kv's has a block for each. */
function loadSingly({port, program}: Server, keys: number): Promise<void> {
  if (!program.isKv) return loadStrings(port, keys)
  const values = new Values()
  return withConnection(port, async (connection) => {
    for (let i = 0; i < keys; i++) await connection.call('SET', keyOf(i), values.json(100))
  })
}

async function inTurns<T>(
  subjects: readonly T[],
  {options}: Run,
  time: (subject: T) => Promise<number>,
): Promise<number[]> {
  const seconds = subjects.map((): number[] => [])
  for (let round = 0; round < (options.rounds ?? ROUNDS); round++)
    for (const [i, subject] of subjects.entries()) seconds[i]!.push(await time(subject))
  return seconds.map(median)
}

const RESTART_SECTION: Section = {
  rows: [RESTART],
  measure: (run) =>
    withServers(async (start) => {
      const keys = run.keys / 2
      run.note(`Single writes: ${keys.toLocaleString('en-US')} keys, from one client that waits for each reply.`)
      const servers = await Promise.all(run.programs.map((program) => start(program, {hasLog: true})))
      await onLoadCore(async () => {
        await Promise.all(servers.map((server) => loadSingly(server, keys)))
        run.report(RESTART, await inTurns(servers, run, (server) => restart(server, keys)))
      })
    }),
}

const RDB_SECTION: Section = {
  rows: [RDB],
  async measure(run) {
    run.note(
      'RDB load: each server has both cores. kv also writes all keys to its journal before it serves, and the peers do not.',
    )
    const folder = tempDir('rdb')
    const saver = run.programs.find(({isKv}) => !isKv)
    if (!saver) return
    await saveRdb(saver, folder.path, (port) => loadStrings(port, run.keys))
    const ofKv = {flags: ['--load', join(folder.path, 'dump.rdb')], hasLog: true}
    // Redis does not read Valkey's file.
    const seconds = await inTurns(run.programs, run, async (program) =>
      program.isKv || program === saver
        ? secondsToLoad(program, program.isKv ? ofKv : {flags: ['--dir', folder.path]}, run.keys)
        : NaN,
    )
    folder.remove()
    run.report(RDB, seconds)
  },
}

export const LOADING_SECTIONS = [RESTART_SECTION, RDB_SECTION]
