/** Handles a reader that closes our stdout, as in `kv ... | head -1`. */

let onReaderLeft: () => void = () => process.exit()

/** The default: when the reader leaves, the process exits quietly with its current exit code. */
export function watchReader(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    requireLeft(error)
    onReaderLeft()
  })
}

/** For a command that does more than print: it continues, and its further output on stdout and stderr is lost. */
export function outliveReader(): void {
  onReaderLeft = () => undefined
  process.stderr.on('error', requireLeft)
}

/** Errors: rethrows any except those which mean that the reader left. A closed terminal gives EIO. */
function requireLeft(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error
}
