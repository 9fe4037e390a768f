/** Turns the lines of a suite into cases, for the growth benchmark and for the test that checks them. */
import {createHash} from 'node:crypto'
import {IS_READ_ONLY} from '../../../src/core/execution/command/command.ts'
import {TestEngine, request} from '../../core/support.ts'
import {dataRequests, eachRequests, headsOf, onceRequests} from './lines.ts'
import type {Command} from '../../../src/core/execution/command/command.ts'
import type {Suite, Words} from './lines.ts'

export const TABLE = new TestEngine().engine.table
const SCRIPT_SHA = createHash('sha1').update('return ARGV').digest('hex')

export interface Case {
  readonly line: string
  readonly isRepeated: boolean
  /** It must find the data as it was built. */
  readonly needsFreshData: boolean
  /** `times`: how often a small request is sent. `dump`: the payload of the key `k`, if the line has DUMP. */
  requests(n: number, times: number, dump: Buffer): Iterable<readonly (string | Buffer)[]>
}

export function commandsOf(line: string): Command[] {
  return headsOf(line).map((words) => {
    const command = TABLE.resolve(request(...words))
    if (!command) throw new Error(`unknown command in "${line}"`)
    return command
  })
}

export function* dataOf({data}: Suite, n: number): Generator<Words> {
  for (const line of data) yield* dataRequests(line, n)
}

export function casesOf({each = [], once = []}: Suite): Case[] {
  const isReadOnly = (line: string): boolean => commandsOf(line).every(({bits}) => (bits & IS_READ_ONLY) !== 0)
  const repeated = each.map((line, place): Case => ({
    ...{line, isRepeated: true, needsFreshData: place === 0},
    requests: (n, times) => eachRequests(line, n, times, place),
  }))
  const single = once.map((line, place): Case => ({
    ...{line, isRepeated: false, needsFreshData: place === 0 || !isReadOnly(once[place - 1]!)},
    *requests(n, _, dump) {
      for (const words of onceRequests(line.replace('SHA', SCRIPT_SHA), n))
        yield words.map((word) => (word === 'DUMP' ? dump : word))
    },
  }))
  return [...repeated, ...single]
}
