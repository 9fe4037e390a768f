/** The rows about stored data, all with the journal: memory, disk and restart. */
import {Prng} from '../../../src/base/prng.ts'
import {rssBytes} from '../../support/process-memory.ts'
import {sleep, waitFor} from '../../support/wait.ts'
import {bulkLoad, keysUpTo, type MakeRequest} from '../bulk-load.ts'
import {onLoadCore} from '../processes.ts'
import {ask, PATIENCE, withServers, type Server} from '../server.ts'
import {keyOf, Values} from './values.ts'
import type {Row, Run, Section} from './row.ts'

/** A server gets so long to give memory back, after its start and after the load. */
const MEMORY_SETTLE_MS = 2_000
/**
 * A data dir has settled when its size stays the same for so long. kv rests between the segments that it compresses.
 */
const DISK_QUIET_MS = 5_000
const DISK_WAIT_MS_PER_KEY = 0.04
const DISK_SAMPLE_MS = 50
const MB = 1e6

interface DataSet {
  readonly name: string
  readonly request: (values: Values) => ReturnType<MakeRequest>
  /** After the load, so many times as many writes go to random keys. */
  readonly overwrites?: number
  /** The goal of each figure that has a row. */
  readonly wanted: Partial<Record<keyof typeof UNITS, number>>
}

const UNITS = {'RSS a key': 'B', 'data dir': 'MB', 'peak disk': 'MB', restart: 's'} as const

const DATA_SETS: readonly DataSet[] = [
  {
    name: 'hashes of 8 short fields',
    request: (values) => ['HSET', ...values.userFields()],
    wanted: {'RSS a key': 0.95, 'data dir': 1, restart: 1},
  },
  {name: 'strings of 100 B', request: (values) => ['SET', values.json(100)], wanted: {'RSS a key': 0.85}},
  {
    name: 'strings of 16 B with a TTL',
    request: (values) => ['SET', values.token(16), 'EX', '86400'],
    wanted: {'RSS a key': 0.95},
  },
  {
    name: 'overwritten strings of 500 B',
    request: (values) => ['SET', values.json(500)],
    overwrites: 1,
    wanted: {'peak disk': 1.5, restart: 1.5},
  },
]

/** Samples the size of a server's files. */
class DiskWatch {
  bytes = 0
  peakBytes = 0
  changedMs = performance.now()
  readonly #timer: NodeJS.Timeout

  constructor(server: Server) {
    this.#timer = setInterval(() => {
      const bytes = server.diskBytes()
      if (bytes !== this.bytes) this.changedMs = performance.now()
      this.bytes = bytes
      this.peakBytes = Math.max(this.peakBytes, bytes)
    }, DISK_SAMPLE_MS)
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}

function load({port}: Server, {request, overwrites = 0}: DataSet, keys: number): Promise<void> {
  const [values, random] = [new Values(), new Prng(2)]
  const nextKey = keysUpTo(keys * (1 + overwrites), (index) => keyOf(index < keys ? index : random.below(keys)))
  return bulkLoad(port, () => request(values), nextKey)
}

/** The servers are loaded one after the other. Each settles while the next one is loaded. */
async function loadAll(servers: readonly Server[], set: DataSet, {keys}: Run): Promise<number[]> {
  await sleep(MEMORY_SETTLE_MS)
  const bytesPerKey: Promise<number>[] = []
  for (const server of servers) {
    const emptyBytes = rssBytes(server.pid)
    await load(server, set, keys)
    bytesPerKey.push(sleep(MEMORY_SETTLE_MS).then(() => (rssBytes(server.pid) - emptyBytes) / keys))
  }
  return Promise.all(bytesPerKey)
}

async function settle(server: Server, disk: DiskWatch, set: DataSet, run: Run): Promise<void> {
  const waitMs = 2 * DISK_QUIET_MS + run.keys * DISK_WAIT_MS_PER_KEY
  const deadlineMs = performance.now() + waitMs
  while (performance.now() - disk.changedMs < DISK_QUIET_MS || (await server.isRewriting())) {
    if (performance.now() > deadlineMs)
      return run.note(`The files of ${server.name} still changed ${waitMs / 1000} s after the load of ${set.name}.`)
    await sleep(200)
  }
}

export async function restart(server: Server, keys: number): Promise<number> {
  // A peer's child process would survive the kill, and take the core.
  if (!server.program.isKv) await waitFor('the rewrite ends', async () => !(await server.isRewriting()), PATIENCE)
  const seconds = await server.restart(['TYPE', keyOf(keys - 1)])
  const count = Number((await ask(server.port, 'DBSIZE')).slice(1))
  if (count !== keys) throw new Error(`${server.name} has ${count} of ${keys} keys after its restart.`)
  return seconds
}

function sectionOf(set: DataSet): Section {
  const rowOf = (figure: keyof typeof UNITS): Row => ({
    name: `${set.name}: ${figure}`,
    unit: UNITS[figure],
    wanted: set.wanted[figure]!,
  })
  const measure = async (run: Run, servers: readonly Server[], disks: readonly DiskWatch[]): Promise<void> => {
    const wants = (figure: keyof typeof UNITS): boolean => figure in set.wanted && run.wants(rowOf(figure))
    const report = (figure: keyof typeof UNITS, figures: readonly number[]): void => {
      if (wants(figure)) run.report(rowOf(figure), figures)
    }
    report('RSS a key', await loadAll(servers, set, run))
    if (!wants('data dir') && !wants('peak disk') && !wants('restart')) return
    await Promise.all(servers.map((server, i) => settle(server, disks[i]!, set, run)))
    for (const disk of disks) disk.stop()
    const [last, peak] = [disks.map(({bytes}) => bytes / MB), disks.map(({peakBytes}) => peakBytes / MB)]
    report('data dir', last)
    report('peak disk', peak)
    const seconds: number[] = []
    for (const server of wants('restart') ? servers : []) {
      seconds.push(await restart(server, run.keys))
      // What it does after a restart would slow the next server's.
      await server.stop()
    }
    report('restart', seconds)
  }
  return {
    rows: (Object.keys(set.wanted) as (keyof typeof UNITS)[]).map(rowOf),
    measure: (run) =>
      withServers(async (start) => {
        run.note(
          `Memory, disk and restart: ${run.keys.toLocaleString('en-US')} keys, loaded at full speed with the journal on. ` +
            'Strings of 100 B and more are JSON with random numbers and words. "Overwritten" adds as many writes again, to random keys. ' +
            'A restart lasts from the start after `kill -9` until a read is answered.',
        )
        const servers = await Promise.all(run.programs.map((program) => start(program, {hasLog: true})))
        const disks = servers.map((server) => new DiskWatch(server))
        await onLoadCore(() => measure(run, servers, disks)).finally(() => disks.forEach((disk) => disk.stop()))
      }),
  }
}

export const DATA_SECTIONS = DATA_SETS.map(sectionOf)
