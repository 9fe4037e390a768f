/**
 * The payload of FUNCTION DUMP and FUNCTION RESTORE, in Redis' format, which has only the sources. FUNCTION RESTORE
 * also takes the format of kv 0.6: the catalog's JSON (record/catalog.ts) and its CRC32, little-endian.
 */
import {crc32} from 'node:zlib'
import {CATALOG_LIBRARY_BYTES_MAX} from '../../../../constants.ts'
import {RdbError} from '../../../../rdb/format.ts'
import {librariesIn, librariesPayload} from '../../../../rdb/payload.ts'
import {decodeCatalog, type StoredLibrary} from '../../../../record/catalog.ts'
import {ERR_PAYLOAD} from './payloads.ts'
import {NAME, Refusal} from '../../../execution/script/shebang.ts'
import type {Context} from '../../../execution/context.ts'
import type {Session} from '../../../execution/session/session.ts'

const CRC_BYTES = 4

interface Restoring {
  readonly sources: readonly Buffer[]
  readonly examined: StoredLibrary[]
}

/** The progress of FUNCTION RESTORE requests that are parked between two libraries. */
const UNDER_WAY = new WeakMap<Session, Restoring>()

export function dumpLibraries({engine}: Context): Buffer {
  const {libraries} = engine.scripting.catalog
  return librariesPayload(libraries.map(({source}) => Buffer.from(source, 'latin1')))
}

/**
 * The libraries of the payload in argument 2. Each source must be run to find its functions, and all together may take
 * longer than a node may be silent. So this may park the request and return null. Throws a Refusal.
 */
export function librariesToRestore(c: Context): readonly StoredLibrary[] | null {
  const {session, engine} = c
  const restoring = UNDER_WAY.get(session) ?? readPayload(c)
  UNDER_WAY.delete(session)
  const {sources, examined} = restoring
  if (sources.length > 0 && session.inTransaction) throw new Refusal('ERR Command not allowed inside a transaction')
  const {libraries, runner} = engine.scripting
  while (examined.length < sources.length) {
    if (runner.turns.mustWait(c)) {
      UNDER_WAY.set(session, restoring)
      return null
    }
    const beganMs = engine.host.cpuMs()
    examined.push(libraries.examine(sources[examined.length]!.toString('latin1')))
    runner.turns.note(engine.host.cpuMs() - beganMs)
  }
  return examined
}

function readPayload(c: Context): Restoring {
  if (c.request.len[2]! > 2 * CATALOG_LIBRARY_BYTES_MAX) throw new Refusal(ERR_PAYLOAD)
  const payload = c.copy(2)
  try {
    const sources = librariesIn(payload, CATALOG_LIBRARY_BYTES_MAX)
    return sources === null ? {sources: [], examined: librariesOfOldForm(payload)} : {sources, examined: []}
  } catch (error) {
    throw error instanceof RdbError ? new Refusal(`ERR ${error.message}`) : error
  }
}

function librariesOfOldForm(payload: Buffer): StoredLibrary[] {
  const json = payload.subarray(0, -CRC_BYTES)
  const isIntact = json.length > 0 && crc32(json) === payload.readUInt32LE(json.length)
  const libraries = isIntact ? decodeCatalog(json)?.libraries : undefined
  if (!libraries?.every(({name}) => NAME.test(name))) throw new Refusal(ERR_PAYLOAD)
  return [...libraries]
}
