/** Reads the RDB at the start of a file, and turns its faults into error messages. */
import {KvError} from '../errors.ts'
import {RdbError, type RdbFault} from '../rdb/format.ts'
import {RdbInput, type ByteSource} from '../rdb/input.ts'
import {RdbFileReader, type FileSink} from '../rdb/read-file.ts'
import {keyInWords} from './findings.ts'

const AGAIN = 'Copy it again, or have its server write a new one: redis-cli --rdb FILE.'
const WORDS: Readonly<Record<RdbFault, readonly [verdict: string, hint: string]>> = {
  truncated: ['is truncated, or a length in it is damaged', AGAIN],
  damaged: ['is damaged', AGAIN],
  checksum: ['is damaged', AGAIN],
  version: ['is too new', 'Use a newer kv.'],
  unsupported: ['cannot be loaded', 'Delete that data on the server that wrote the file, and save a new one.'],
}

/**
 * Yields its position after each step, and returns where the RDB ends. `checks`: verify the checksum. Errors:
 * E_REDIS_FILE, E_UNSUPPORTED.
 */
export function* readRdb(
  file: ByteSource & {readonly name: string},
  sink: FileSink,
  checks: boolean,
): Generator<number, number, void> {
  const input = new RdbInput(file, checks)
  const reader = new RdbFileReader(input, sink)
  try {
    for (const steps = reader.read(); !steps.next().done;) yield input.position
    return input.position
  } catch (error) {
    if (!(error instanceof RdbError)) throw error
    const {fault, message} = error
    const {key} = reader
    const inKey = key ? `, in the key ${keyInWords(key.name.view(), key.db)}` : ''
    const where = fault === 'version' || fault === 'checksum' ? '' : ` (byte ${input.position} of ${file.size}${inKey})`
    const [verdict, hint] = WORDS[fault]
    const code = fault === 'unsupported' ? 'E_UNSUPPORTED' : 'E_REDIS_FILE'
    throw new KvError(code, `${file.name} ${verdict}: ${message}${where}.`, hint)
  }
}
