/** Fetches Tab completions from the live cluster: nodes, keys and fields. */
import {isList, type Reply} from '../client/protocol/reply.ts'
import type {Address} from '../base/address.ts'
import type {ClusterSession} from './cluster-session.ts'
import type {Names, Sources} from './completion.ts'
import type {Nodes} from './nodes.ts'

/** The most keys or fields that Tab offers, and the most calls of SCAN that look for them on one node. */
const REPL_COMPLETIONS_MAX = 100
const REPL_SCAN_CALLS_MAX = 20
const SCAN_COUNT = 100
/** By command group: the command that scans a value, and how many items of its reply belong to one name. */
const SCANS: Readonly<Record<string, readonly [string, 1 | 2]>> = {
  hash: ['HSCAN', 2],
  set: ['SSCAN', 1],
  'sorted-set': ['ZSCAN', 2],
}

/** Never more than a moment: a few calls of SCAN on each node. */
export function sourcesOf(session: ClusterSession, nodes: Nodes): Sources {
  return {
    nodes: () => nodes.names,
    keys: async (prefix, type) => {
      const ofType = type === undefined ? [] : ['TYPE', type]
      const names: Buffer[] = []
      let isAll = true
      for (const address of session.masters) {
        const scan = (cursor: Buffer): Promise<Reply> =>
          ask(session, address, ['SCAN', cursor, 'MATCH', pattern(prefix), 'COUNT', String(SCAN_COUNT), ...ofType])
        const some = await scanSome(scan, 1, prefix)
        names.push(...some.names)
        isAll &&= some.isAll
        if (names.length >= REPL_COMPLETIONS_MAX) return {names: names.slice(0, REPL_COMPLETIONS_MAX), isAll: false}
      }
      return {names, isAll}
    },
    fields: async (key, prefix, group) => {
      const address = session.ownerOf(key)
      const [name, step] = SCANS[group] ?? SCANS['hash']!
      const scan = (cursor: Buffer): Promise<Reply> =>
        ask(session, address, [name, key, cursor, 'MATCH', pattern(prefix), 'COUNT', String(SCAN_COUNT)])
      return scanSome(scan, step, prefix)
    },
  }
}

async function ask(session: ClusterSession, address: Address, words: readonly (string | Buffer)[]): Promise<Reply> {
  return (await session.sendTo(address, words)).reply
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
