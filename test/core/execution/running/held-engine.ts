/**
 * An engine on which small scripts and transactions become holds, and whose records of the bucket of `{t}` are kept.
 */
import {expect} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {groupSizes} from '../../records.ts'
import {TestEngine, bucketOf} from '../../support.ts'
import type {Argument, Client} from '../../support.ts'

/** Put before a script, it makes that one outlast its first run. */
export const SLOW = 'for i = 1, 2e4 do end '
export const LOOP = ' while true do end'

export const failure = (words: RegExp | string): unknown => ({error: expect.stringMatching(words)})

export class HeldEngine extends TestEngine {
  readonly bucket = bucketOf(this, '{t}')
  readonly writer = new RecordWriter()
  readonly sentOn: Client['session'][] = []
  readonly closed: Client['session'][] = []

  constructor() {
    super()
    this.engine.scripting.runner.firstRunMs = 0
    this.engine.firstStepBudget = 1
    this.workBudget = 40
    this.engine.effects.listen(this.bucket, this.writer)
    this.engine.parking.listener.sendOn = (session) => this.sentOn.push(session)
    this.host.close = (session) => this.closed.push(session)
  }

  /** A new client sends the request, which must become a hold. */
  begin(...request: Argument[]): Client {
    const client = this.connect()
    expect(client.send(...request).verdict).toBe(WAITING)
    return client
  }

  beginTransaction(commands: readonly Argument[][], client = this.connect()): Client {
    for (const command of [['MULTI'], ...commands]) client.run(...command)
    expect(client.send('EXEC').verdict).toBe(WAITING)
    return client
  }

  work(steps = 10): void {
    for (let i = 0; i < steps; i++) this.engine.work(this.workBudget)
  }

  /** Time passes, and a little work is done. */
  pass(ms: number): void {
    this.engine.tick((this.now += ms))
    this.work()
  }

  /** The sizes of the groups that the listener has got since the last call. */
  groups(): number[] {
    return groupSizes(this.writer.frame())
  }
}
