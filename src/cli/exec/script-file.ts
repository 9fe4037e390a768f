/** A Lua script in a file, and the request that runs it. */
import {createReadStream} from 'node:fs'
import {buffer} from 'node:stream/consumers'
import {SCRIPT_BYTES_MAX} from '../../constants.ts'
import {describeErrno} from '../../disk/durable-file.ts'
import {decodeText} from '../../disk/text-file.ts'
import {KvError} from '../../errors.ts'

/** The size of the largest script in UTF-16, with its byte-order mark. */
const FILE_BYTES_MAX = 2 * SCRIPT_BYTES_MAX + 2

/** Returns the script in UTF-8, also if the file is in UTF-16. Errors: E_USAGE. */
export async function readScript(path: string): Promise<Buffer> {
  const saved = await buffer(createReadStream(path, {end: FILE_BYTES_MAX})).catch((error: unknown) => {
    throw new KvError('E_USAGE', `The script ${path} cannot be read: ${describeErrno(error)}.`)
  })
  if (saved.length > FILE_BYTES_MAX) {
    throw new KvError(
      'E_USAGE',
      `${path} is longer than the ${SCRIPT_BYTES_MAX} bytes that a script may have.`,
      'Pass data as arguments.',
    )
  }
  const text = decodeText(saved, (why, hint) => new KvError('E_USAGE', `The script ${path} ${why}.`, hint))
  // Convert bare carriage returns, because a node expects a line feed after a shebang.
  return Buffer.from(text.includes('\n') ? text : text.replaceAll('\r', '\n'))
}

/** `words`: keys, a lone comma, arguments. Errors: E_USAGE. */
export async function evalRequest(path: string, words: readonly Buffer[]): Promise<Buffer[]> {
  const comma = words.findIndex((word) => word.toString() === ',')
  const keyCount = comma < 0 ? words.length : comma
  return [Buffer.from('EVAL'), await readScript(path), Buffer.from(`${keyCount}`), ...words.toSpliced(keyCount, 1)]
}
