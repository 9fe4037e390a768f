/** Calls an experimental function of Node.js without its warning, which would go to stderr and so into the log. */
export function withoutWarning<T>(call: () => T): T {
  const emitWarning = process.emitWarning.bind(process)
  process.emitWarning = () => undefined
  try {
    return call()
  } finally {
    process.emitWarning = emitWarning
  }
}
