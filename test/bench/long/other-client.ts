/**
 * A worker thread that reads from database 1 until it is told to stop, then posts its longest wait in ms. An error
 * counts as an endless wait.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {parentPort, workerData} from 'node:worker_threads'
import {encodeCommand, rawConnection} from '../../support/raw-connection.ts'

const TIMEOUT_MS = 120_000
const PAUSE_MS = 2

const parent = parentPort!
const connection = await rawConnection(workerData as number)
const state = {isStopped: false, longestMs: 0}
parent.once('message', () => (state.isStopped = true))
await connection.call('SELECT', 1)
await connection.call('GET', 'other')
parent.postMessage('ready')
do {
  const start = performance.now()
  connection.write(encodeCommand(['GET', 'other']))
  const isAnswered = (await connection.tryReply(TIMEOUT_MS))?.toString() === '$-1\r\n'
  state.longestMs = Math.max(state.longestMs, isAnswered ? performance.now() - start : Infinity)
  await sleep(PAUSE_MS)
} while (!state.isStopped)
parent.postMessage(state.longestMs)
connection.close()
