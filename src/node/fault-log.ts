/**
 * Logs the faults of a node (core/execution/faults/). The tests and `kv chaos` name a file in KV_FAULT_LOG, and fail if
 * it gets a line.
 */
import {appendFileSync} from 'node:fs'
import {inspect} from 'node:util'
import type {NodeLog} from './log.ts'

export function logFault(log: NodeLog, error: unknown, place: string): void {
  const stack = error instanceof Error ? (error.stack ?? error.message) : inspect(error)
  log.error({place, stack}, 'a request has failed inside kv: please report this')
  const path = process.env['KV_FAULT_LOG']
  if (!path) return
  try {
    appendFileSync(path, `${JSON.stringify({pid: process.pid, place, stack})}\n`)
  } catch (problem) {
    log.warn({path, error: String(problem)}, 'the fault was not written to KV_FAULT_LOG')
  }
}
