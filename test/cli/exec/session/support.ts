/** A session as `kv exec` and the console have it, which takes typed lines. */
import {onTestFinished} from 'vitest'
import {requestOf} from '../../../../src/cli/exec/session/request.ts'
import {Session} from '../../../../src/cli/exec/session/session.ts'
import {jsonReply} from '../../../../src/cli/output/format-reply.ts'
import type {DataTarget} from '../../../../src/cli/connection/data-target.ts'

export interface Typist {
  readonly session: Session
  readonly notes: string[]
  /** The reply to the last line, as `--json` has it. */
  (...lines: string[]): Promise<unknown>
}

export async function typistAt(port: number, target: Partial<DataTarget> = {}): Promise<Typist> {
  const notes: string[] = []
  const session = await Session.open(
    {seeds: [{host: '127.0.0.1', port}], access: {}, ...target},
    {retryMs: 10_000, note: (text) => notes.push(text)},
  )
  onTestFinished(() => session.cut())
  const type = async (...lines: string[]): Promise<unknown> => {
    let last: unknown
    for (const line of lines) last = jsonReply((await session.send(requestOf(line.split(' ')))).reply)
    return last
  }
  return Object.assign(type, {session, notes})
}

export async function sorted(reply: Promise<unknown>): Promise<string[]> {
  return ((await reply) as string[]).toSorted()
}

/** All keys that SCAN finds. */
export async function scanned(type: Typist): Promise<string[]> {
  const keys: string[] = []
  let cursor = '0'
  do {
    const [next, names] = (await type(`SCAN ${cursor} COUNT 10000`)) as [string, string[]]
    keys.push(...names)
    cursor = next
  } while (cursor !== '0')
  return keys.sort()
}
