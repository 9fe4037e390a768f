/**
 * The checker's thread, which keeps checking from slowing the clients. It answers each batch of operations with its
 * current findings, so the run need not poll. checker-client.ts is the other side. An exception ends the thread, and
 * makes the run inconclusive.
 */
import {getHeapStatistics} from 'node:v8'
import {parentPort} from 'node:worker_threads'
import {assert} from '../../../base/assert.ts'
import {OnlineChecker} from '../../checker/online-checker.ts'
import type {CheckerTotals, Finding, Operation} from '../../checker/history.ts'

export interface CheckerRequest {
  readonly operations: readonly Operation[]
  readonly floor: number
  /** True for the last batch of the history. */
  readonly isLast: boolean
}

export interface CheckerAnswer {
  /** The number of operations in the batch. */
  readonly taken: number
  readonly totals: CheckerTotals
  /** The findings since the previous answer. */
  readonly findings: readonly Finding[]
  /** The heap size of the checker's thread. */
  readonly heapBytes: number
  readonly isLast: boolean
}

const port = parentPort
assert(port !== null, 'this file is the main file of a worker thread')
const checker = new OnlineChecker()
let told = 0

port.on('message', ({operations, floor, isLast}: CheckerRequest) => {
  for (const operation of operations) checker.take(operation)
  if (isLast) checker.finish()
  else checker.advance(floor)
  const findings = checker.findings.slice(told)
  told += findings.length
  const heapBytes = getHeapStatistics().used_heap_size
  const answer: CheckerAnswer = {taken: operations.length, totals: checker.totals, findings, heapBytes, isLast}
  port.postMessage(answer)
})
