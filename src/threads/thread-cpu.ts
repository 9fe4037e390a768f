/** The CPU time of the calling thread, and of the others. */

/**
 * Node.js has `threadCpuUsage` from 22.19 and 23.9 on. Older versions count the whole process, so a script there may
 * move to a thread sooner.
 */
export function threadCpuUsage(): NodeJS.CpuUsage {
  return typeof process.threadCpuUsage === 'function' ? process.threadCpuUsage() : process.cpuUsage()
}

/** The CPU time of all threads but the calling one, in ms. Older versions of Node.js count that one too. */
export function otherThreadsCpuMs(): number {
  const {user, system} = process.cpuUsage()
  const own = typeof process.threadCpuUsage === 'function' ? process.threadCpuUsage() : {user: 0, system: 0}
  return (user + system - own.user - own.system) / 1000
}
