/** What happens when the reader of our stdout leaves, as in `kv ... | head -1`. */

let onReaderLeft: () => void = () => process.exit()

/** The usual way: the reader has what it wanted, so the writer ends, quietly, with the exit code it has. */
export function watchReader(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    requireLeft(error)
    onReaderLeft()
  })
}

/** For a command that does more than print: it goes on, and what it prints is lost, remarks on stderr too. */
export function outliveReader(): void {
  onReaderLeft = () => undefined
  process.stderr.on('error', requireLeft)
}

/** Errors: any but that the reader left; EIO is what a terminal that was closed gives. */
function requireLeft(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error
}
