/**
 * Finds the processes of a run, even if its tester is long gone. Every process that the tester starts has the run's
 * unique token in KV_CHAOS_RUN. The run's folder has a file for each place, from before its process starts until after
 * it ends. A process is identified by its environment, because pids are reused.
 *
 * This works only on Linux, where /proc shows a process' environment. Elsewhere nothing is found or killed.
 */
import {mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'

export const RUN_VARIABLE = 'KV_CHAOS_RUN'
const PID_FOLDER = 'pids'

export interface Leftover {
  /** The name of the process's place. */
  readonly name: string
  readonly pid: number
  /** The process's command line. */
  readonly command: string
}

interface PidFile {
  readonly name: string
  readonly token: string
}

/** Records in the run's folder that a process with this token is about to start. Errors: those of the disk. */
export function notePlace(folder: string, name: string, token: string): void {
  mkdirSync(join(folder, PID_FOLDER), {recursive: true})
  writeFileSync(pidFile(folder, name), JSON.stringify({name, token} satisfies PidFile))
}

/** Removes the place's file, after its process has ended. */
export function forgetPlace(folder: string, name: string): void {
  rmSync(pidFile(folder, name), {force: true})
}

/** Finds the processes that an earlier run in this folder has left running. */
export function findLeftovers(folder: string): Leftover[] {
  const tokens = new Set(readPidFiles(folder).map(({token}) => token))
  return [...tokens].flatMap((token) => processesOf(token))
}

/** Kills the leftover processes, and removes their files. */
export function endLeftovers(folder: string): void {
  for (const {pid} of findLeftovers(folder)) endProcess(pid)
  for (const {name} of readPidFiles(folder)) forgetPlace(folder, name)
}

/** Every process that runs with this token, with its place. */
export function processesOf(token: string): Leftover[] {
  const wanted = `${RUN_VARIABLE}=${token}:`
  return pids().flatMap((pid) => {
    const entry = readParts(pid, 'environ').find((part) => part.startsWith(wanted))
    if (entry === undefined || isZombie(pid)) return []
    return [{name: entry.slice(wanted.length), pid, command: readParts(pid, 'cmdline').join(' ')}]
  })
}

/** The environment variable that marks a process with its run and place. */
export function runVariable(token: string, name: string): Readonly<Record<string, string>> {
  return {[RUN_VARIABLE]: `${token}:${name}`}
}

/** Sends SIGKILL. A process that has already exited is not an error. */
export function endProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // The process has already exited.
  }
}

function pidFile(folder: string, name: string): string {
  return join(folder, PID_FOLDER, `${name}.json`)
}

function readPidFiles(folder: string): PidFile[] {
  let names: string[]
  try {
    names = readdirSync(join(folder, PID_FOLDER))
  } catch {
    return []
  }
  return names.flatMap((name) => {
    try {
      const {name: place, token} = JSON.parse(readFileSync(join(folder, PID_FOLDER, name), 'utf8')) as Partial<PidFile>
      return typeof place === 'string' && typeof token === 'string' && token !== '' ? [{name: place, token}] : []
    } catch {
      return []
    }
  })
}

function pids(): number[] {
  try {
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .map(Number)
  } catch {
    return []
  }
}

/** Reads a NUL-separated list from /proc. Returns an empty list if the file cannot be read. */
function readParts(pid: number, list: 'environ' | 'cmdline'): string[] {
  try {
    return readFileSync(`/proc/${pid}/${list}`, 'utf8').split('\0').filter(Boolean)
  } catch {
    return []
  }
}

/** True if the process has exited, even if its parent has not reaped it yet. */
function isZombie(pid: number): boolean {
  try {
    return /^\d+ \(.*\) Z/s.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return true
  }
}
