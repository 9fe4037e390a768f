/**
 * Notes the CPU time, memory, disk and open files of the tester and of every process that it runs. Without /proc it
 * knows only the tester's memory and the disks.
 */
import {lstat, readdir, readFile} from 'node:fs/promises'
import {join} from 'node:path'
import {TESTER} from '../outages/stalls.ts'
import {threadTimes} from '../thread-times.ts'
import type {Driver, Place} from '../driver.ts'
import type {Usage} from '../run-record.ts'

const MB = 2 ** 20

export class UsageLog {
  readonly rows: Usage[] = []
  readonly #driver: Driver
  /** By name: the last reading of the CPU time. */
  readonly #ran = new Map<string, {readonly pid: number; readonly atMs: number; readonly ranMs: number}>()

  constructor(driver: Driver) {
    this.#driver = driver
  }

  /** As `RunRecord.memory`. */
  get ownMemory(): [number, number][] {
    return this.rows.filter(({name}) => name === TESTER).map(({memoryMb, atMs}) => [memoryMb, atMs])
  }

  async look(atMs: number): Promise<void> {
    const own = {name: TESTER, atMs, memoryMb: residentMb(), diskMb: 0, ...this.#cpuOf(TESTER, process.pid)}
    this.rows.push({...own, files: await openFiles(process.pid)})
    const {places, proxies = []} = this.#driver
    for (const place of [...places, ...proxies]) {
      // A process that starts or ends just now would look small.
      const usage = place.state === 'up' ? await usageOf(place) : null
      if (usage !== null && place.state === 'up')
        this.rows.push({...usage, atMs, ...this.#cpuOf(place.name, place.pid!)})
    }
  }

  #cpuOf(name: string, pid: number): Pick<Usage, 'cpuPercent'> {
    const [last, ranMs, atMs] = [this.#ran.get(name), threadTimes(pid)?.ranMs, performance.now()]
    if (ranMs === undefined) return {}
    this.#ran.set(name, {pid, atMs, ranMs})
    return last?.pid === pid ? {cpuPercent: Math.round((100 * (ranMs - last.ranMs)) / (atMs - last.atMs))} : {}
  }
}

export function residentMb(): number {
  return Math.round(process.memoryUsage.rss() / MB)
}

async function usageOf({name, pid, dataDir}: Place): Promise<Omit<Usage, 'atMs'> | null> {
  if (pid === null) return null
  const status = await readFile(`/proc/${pid}/status`, 'latin1').catch(() => '')
  const memoryMb = Math.round(Number(/^VmRSS:\s*(\d+) kB/m.exec(status)?.[1] ?? 0) / 1024)
  const diskMb = dataDir === undefined ? 0 : Math.round((await folderBytes(dataDir)) / MB)
  return {name, memoryMb, diskMb, files: await openFiles(pid)}
}

async function openFiles(pid: number): Promise<number> {
  return (await readdir(`/proc/${pid}/fd`).catch(() => [])).length
}

/** Files may be created and deleted during the scan, so errors are ignored. */
async function folderBytes(folder: string): Promise<number> {
  const names = await readdir(folder, {recursive: true}).catch(() => [])
  const files = await Promise.all(names.map((name) => lstat(join(folder, name)).catch(() => ({size: 0}))))
  return files.reduce((sum, {size}) => sum + size, 0)
}
