/** Tells whether the node's thread is computing or waiting. It is called from the watchdog thread. */
import {readFileSync} from 'node:fs'

/** Fields of /proc/PID/task/TID/stat, counted from the one after the thread's name (proc_pid_stat(5)). */
const STATE = 0
const USER_TIME = 11
const SYSTEM_TIME = 12
/** Without /proc, the process counts as working above this share of a core. The watchdog alone uses far less. */
const PROCESS_SHARE_MIN = 0.1

/** True if the thread has worked since the last call. */
export type Activity = () => boolean

/** `statPath`: see `WatchdogData`. */
export function activityOf(statPath: string | null): Activity {
  return statPath === null ? processActivity() : threadActivity(statPath)
}

/** A runnable thread counts as working even if it got no CPU time, which happens on an overloaded machine. */
function threadActivity(statPath: string): Activity {
  let lastUsed: number | null = null
  return () => {
    const fields = readStat(statPath)
    if (fields === null) return false
    const used = Number(fields[USER_TIME]) + Number(fields[SYSTEM_TIME])
    const hasRun = lastUsed !== null && used > lastUsed
    lastUsed = used
    return hasRun || fields[STATE] === 'R'
  }
}

/** Null if the file cannot be opened, as when the process has no descriptor left. */
function readStat(path: string): string[] | null {
  try {
    const text = readFileSync(path, 'latin1')
    return text.slice(text.lastIndexOf(')') + 2).split(' ')
  } catch {
    return null
  }
}

function processActivity(): Activity {
  const sample = (): {readonly at: number; readonly usedMs: number} => {
    const {user, system} = process.cpuUsage()
    return {at: performance.now(), usedMs: (user + system) / 1000}
  }
  let last = sample()
  return () => {
    const before = last
    last = sample()
    return last.usedMs - before.usedMs > PROCESS_SHARE_MIN * (last.at - before.at)
  }
}
