/** A client of database 0, with helpers for searches. */
import {expect} from 'vitest'
import {TestEngine, type Argument, type Client, type Plain} from '../../support.ts'
import type {Engine} from '../../../../src/core/engine.ts'

export class Searcher {
  readonly subject: TestEngine
  readonly client: Client

  /** `definition`: of the index `idx`. */
  constructor(definition?: string, seed?: number) {
    this.subject = new TestEngine(seed)
    this.client = this.subject.connectTo(0)
    if (definition) expect(this.line(`FT.CREATE idx ${definition}`)).toBe('OK')
  }

  get engine(): Engine {
    return this.subject.engine
  }

  /** The words of the line, and then further arguments. */
  line(line: string, ...more: Argument[]): Plain {
    return this.client.run(...line.split(' '), ...more)
  }

  /** The keys that a query finds, or its error. */
  keys(query: string, ...options: Argument[]): Plain {
    const reply = this.line('FT.SEARCH idx', query, 'NOCONTENT', 'DIALECT', 2, 'LIMIT', 0, 10_000, ...options)
    return Array.isArray(reply) ? reply.slice(1) : reply
  }

  info(name: string): Plain | undefined {
    const reply = this.line('FT.INFO idx') as Plain[]
    return reply[reply.indexOf(name) + 1]
  }

  /** Runs a request in tiny steps, and calls `between` before each but the first. */
  interleaved(args: readonly Argument[], between: () => void): Plain {
    const {engine, host} = this.subject
    const reader = this.subject.connectTo(0)
    const {firstStepBudget} = engine
    this.keys('none')
    engine.firstStepBudget = 1
    const {reply} = reader.send(...args)
    engine.firstStepBudget = firstStepBudget
    while (reply === undefined && !host.answers.has(reader.session)) {
      between()
      engine.search.indexes.work(5_000)
      engine.parking.work(1)
    }
    return reply ?? reader.answer()
  }
}

export const failing = (text: RegExp): unknown => ({error: expect.stringMatching(text)})

export const floats = (numbers: readonly number[]): Buffer => Buffer.from(new Float32Array(numbers).buffer)
