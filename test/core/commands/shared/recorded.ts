/** An engine whose jobs take many steps, and whose records of the bucket of `{t}` are kept. */
import {expect} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {contents, emptyBytes} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine, bucketOf} from '../../support.ts'
import type {Argument} from '../../support.ts'

export class RecordedEngine extends TestEngine {
  readonly bucket = bucketOf(this, '{t}')
  readonly #writer = new RecordWriter()

  constructor() {
    super()
    this.engine.firstStepBudget = 1
    this.workBudget = 100
    this.engine.effects.listen(this.bucket, this.#writer)
  }

  /** Runs the command; returns the bytes of its records. */
  recordBytes(...command: Argument[]): number {
    const before = this.#writer.pendingBytes
    this.run(...command)
    return this.#writer.pendingBytes - before
  }

  /** Begins the command's job and gives it up as soon as `isFarEnough`: nothing of it may stay. */
  expectNoTraceOf(command: readonly Argument[], isFarEnough: () => boolean): void {
    const {parking, keyspace, effects} = this.engine
    const state = (): number[] => [keyspace.memory.usedBytes, effects.seq[this.bucket]!, this.#writer.pendingBytes]
    this.settle()
    const before = state()
    expect(this.connect().send(...command).verdict).toBe(WAITING)
    while (parking.hasJobs && !isFarEnough()) parking.work(this.workBudget)
    parking.abandon(this.bucket)
    this.settle()
    expect(state()).toEqual(before)
  }

  /** Ends a test: the records give the same data once and twice, and deleting all gives all memory back. */
  expectSound(): void {
    const frames = Buffer.concat(this.#writer.frames())
    const copy = new TestEngine(2)
    for (let pass = 0; pass < 2; pass++) {
      replay(copy, frames)
      expect(contents(copy.engine)).toEqual(contents(this.engine))
    }
    this.run('FLUSHALL')
    this.collect()
    expect(this.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
  }
}
