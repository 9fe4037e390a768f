/**
 * Detects arguments that need a flag before them: `kv node list localhost:7380`, `kv buckets move 0-99 127.0.0.1:7380`.
 */

/** Smaller numbers are rather buckets or counts than ports. */
const PORT_MIN = 1024
const PORT_MAX = 65_535

/** The flag that this argument was meant for, as far as one can tell; `flags` are those of the command. */
export function flagFor(argument: string, flags: readonly string[]): string | undefined {
  if (argument.endsWith('.conf') && flags.includes('config')) return '--config'
  const isPort = /^\d+$/.test(argument) && Number(argument) >= PORT_MIN && Number(argument) <= PORT_MAX
  if (isPort && flags.includes('port')) return '--port'
  const isAddress = isPort || /^(localhost|\d+(\.\d+){3})$/i.test(argument) || /^\S*:\d+$/.test(argument)
  const name = isAddress ? ['to', 'node'].find((flag) => flags.includes(flag)) : undefined
  return name && `--${name}`
}
