/** Error messages for when a node's own log cannot be read or written. */
import {describeErrno} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'

/** True if the error is caused by the log's files, and not by the disk. */
export function isDamage({code}: KvError): boolean {
  return ['E_LOG_DAMAGED', 'E_LOG_MISSING', 'E_LOG_FORMAT'].includes(code)
}

/**
 * Adds a hint for the operator to a load error. For damage, it covers both cases: other nodes have the data, or not.
 */
export function notLoaded(dir: string, error: KvError): KvError {
  const {code, message, hint: known} = error
  if (code === 'E_LOG_FOREIGN' && known) return error
  if (code === 'E_LOG_IN_USE') return new KvError(code, message, 'stop the process that writes it')
  if (!isDamage(error))
    return new KvError(code, message, `make room on its disk, and let the user that runs kv write there`)
  if (code === 'E_LOG_FORMAT')
    return new KvError(code, message, 'start this node with that version or a newer one; nothing was changed here')
  const aside = `mv ${dir} ${dir}.damaged`
  const hint = `if other nodes have the data: ${aside}, and start again: it is copied from them; if not: kv log verify ${dir} says what is lost; start a node with an empty --data-dir, and kv log replay ${dir} --salvage --to HOST:PORT brings it the rest`
  return new KvError(code, message, hint)
}

/** Returns the system's error text in the form that Redis prints, such as 'No space left on device'. */
export function systemWords(error: unknown): string {
  const words = error instanceof KvError ? error.message : describeErrno(error)
  const system = /([^:]+) \(E[A-Z0-9]+\)$/.exec(words)?.[1]?.trim() ?? words
  return system.charAt(0).toUpperCase() + system.slice(1)
}
