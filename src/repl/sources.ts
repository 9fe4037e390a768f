/** Fetches Tab completions from the live cluster: nodes, keys and fields. */
import {isList, type Reply} from '../client/protocol/reply.ts'
import {requestOf} from '../cli/exec/session/request.ts'
import type {Session} from '../cli/exec/session/session.ts'
import type {Names, Sources} from './completion.ts'
import type {Nodes} from './nodes.ts'

/** The most keys or fields that Tab offers, and the most calls of SCAN that look for them. */
const REPL_COMPLETIONS_MAX = 100
const REPL_SCAN_CALLS_MAX = 40
const SCAN_COUNT = 1_000
/** By command group: the command that scans a value, and how many items of its reply belong to one name. */
const SCANS: Readonly<Record<string, readonly [string, 1 | 2]>> = {
  hash: ['HSCAN', 2],
  set: ['SSCAN', 1],
  'sorted-set': ['ZSCAN', 2],
}

export function sourcesOf(session: Session, nodes: Nodes): Sources {
  const scan =
    (before: readonly (string | Buffer)[], prefix: Buffer, more: readonly string[] = []) =>
    async (cursor: Buffer): Promise<Reply> => {
      // In a transaction the request would be queued.
      if (session.isPinned) return null
      const words = [...before, cursor, 'MATCH', pattern(prefix), 'COUNT', String(SCAN_COUNT), ...more]
      return (await session.send(requestOf(words))).reply
    }
  return {
    nodes: () => nodes.names,
    keys: (prefix, type) => scanSome(scan(['SCAN'], prefix, type === undefined ? [] : ['TYPE', type]), 1, prefix),
    fields: (key, prefix, group) => {
      const [name, step] = SCANS[group] ?? SCANS['hash']!
      return scanSome(scan([name, key], prefix), step, prefix)
    },
  }
}

/** Makes only a few calls, so that Tab stays quick. `step`: the number of reply items per name. */
async function scanSome(scan: (cursor: Buffer) => Promise<Reply>, step: 1 | 2, prefix: Buffer): Promise<Names> {
  const names: Buffer[] = []
  let cursor: Buffer = Buffer.from('0')
  for (let i = 0; i < REPL_SCAN_CALLS_MAX && names.length < REPL_COMPLETIONS_MAX; i++) {
    const reply = await scan(cursor)
    if (!isList(reply) || !Buffer.isBuffer(reply[0]) || !reply[1] || !isList(reply[1])) break
    for (const [at, name] of reply[1].entries()) {
      if (at % step === 0 && Buffer.isBuffer(name) && name.subarray(0, prefix.length).equals(prefix)) names.push(name)
    }
    cursor = reply[0]
    if (cursor.toString() === '0')
      return {names: names.slice(0, REPL_COMPLETIONS_MAX), isAll: names.length <= REPL_COMPLETIONS_MAX}
  }
  return {names: names.slice(0, REPL_COMPLETIONS_MAX), isAll: false}
}

/** A MATCH pattern for the prefix, with its glob characters escaped. */
function pattern(prefix: Buffer): Buffer {
  const escaped = [...prefix].flatMap((byte) => (/[*?[\]\\]/.test(String.fromCharCode(byte)) ? [92, byte] : [byte]))
  return Buffer.concat([Buffer.from(escaped), Buffer.from('*')])
}
