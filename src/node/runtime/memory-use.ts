/** How much memory this process takes. */

let last = process.memoryUsage()

/** On Linux `process.memoryUsage` needs a file descriptor. If none is free, this returns the previous reading. */
export function memoryUse(): NodeJS.MemoryUsage {
  try {
    last = process.memoryUsage()
  } catch {
    // Return the previous reading instead of failing a request.
  }
  return last
}
