/** The CPU time of the thread that asks. */

/** Node.js has `threadCpuUsage` from 22.19 and 23.9 on. Older versions count the whole process, so a script there may move to a thread sooner. */
export function threadCpuUsage(): NodeJS.CpuUsage {
  return typeof process.threadCpuUsage === 'function' ? process.threadCpuUsage() : process.cpuUsage()
}
