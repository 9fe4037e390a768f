/** How much memory this process takes. */

let last = process.memoryUsage()

/** On Linux the reading needs a file descriptor. Without a free one, this returns the last reading. */
export function memoryUse(): NodeJS.MemoryUsage {
  try {
    last = process.memoryUsage()
  } catch {
    // Return the previous reading instead of failing a request.
  }
  return last
}
