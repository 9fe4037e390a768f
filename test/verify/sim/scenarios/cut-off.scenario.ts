/** A master without a lease does not leave its cluster clients waiting for as long as a partition lasts. */
import {keyBucket} from '../../../../src/base/crc16.ts'
import {DATABASE_PATIENCE_MS, LEASE_MS_MAX} from '../../../../src/constants.ts'
import {encodeCommand} from '../../../support/raw-connection.ts'
import {SERVED_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const DOWN = '-CLUSTERDOWN The cluster is down\r\n'
/** The time after the end of a lease by which the manual promises CLUSTERDOWN, and some ticks. */
const REFUSED_MS = 2_200
/** A time after the end of a lease at which the master no longer runs requests, but does not refuse them yet. */
const UNSURE_MS = 500

interface Asked {
  /** Undefined while the client waits, and null if the node has closed the connection. */
  reply: string | null | undefined
}

function ask(stage: Stage, i: number, ...lines: readonly string[]): Asked {
  const asked: Asked = {reply: undefined}
  const requests = lines.map((line) => encodeCommand(line.split(' ')))
  stage.node(i).request(requests, (reply) => (asked.reply = reply?.toString() ?? null))
  return asked
}

/** A master that is not the leader, and a key of one of its buckets that the workload does not use. */
function masterAndKey(stage: Stage): {i: number; key: string} {
  const {bucket, source} = stage.cast()
  const {key} = stage.sim.workload.keys.find(({key}) => keyBucket(Buffer.from(key), 0, key.length) === bucket)!
  return {i: source, key: `{${key}}own`}
}

function* lacksLeaseFor(stage: Stage, i: number, ms: number): Script {
  yield stage.until('its lease has ended', () => !stage.node(i).holdsLease)
  yield stage.wait(ms)
}

export const cutOff: readonly Scenario[] = [
  {
    name: 'a cut-off master answers CLUSTERDOWN to reads, writes and transactions, and runs none of them',
    *script(stage) {
      const {i, key} = masterAndKey(stage)
      const count = (): number => stage.keyCount(i, keyBucket(Buffer.from(key), 0, key.length))
      stage.lose(i, 'cut')
      yield* lacksLeaseFor(stage, i, UNSURE_MS)
      const before = count()
      const waiting = [`GET ${key}`, `SET ${key} 1`, 'DBSIZE'].map((line) => ask(stage, i, line))
      const transaction = ask(stage, i, 'MULTI', `INCR ${key}`, 'EXEC')
      const isRefused = (): boolean =>
        waiting.every(({reply}) => reply === DOWN) && transaction.reply === `+OK\r\n+QUEUED\r\n${DOWN}`
      yield stage.must('the waiting requests are refused', isRefused, REFUSED_MS - UNSURE_MS)
      const later = ask(stage, i, `SET ${key} 1`, 'PING')
      yield stage.must('a later request is refused at once', () => later.reply === `${DOWN}+PONG\r\n`, 10)
      yield stage.must('no write has run', () => count() === before, 0)
    },
  },
  {
    name: 'a cut-off master disconnects a cluster client whose write it cannot confirm',
    *script(stage) {
      const {i, key} = masterAndKey(stage)
      stage.lose(i, 'cut')
      const write = ask(stage, i, `SET ${key} 1`)
      yield* lacksLeaseFor(stage, i, REFUSED_MS)
      yield stage.must('the client still waits', () => write.reply === undefined, 0)
      yield stage.must('its connection is closed', () => write.reply === null, DATABASE_PATIENCE_MS)
    },
  },
  {
    name: 'a master that is without a lease for a short time runs the requests that waited',
    *script(stage) {
      const {i, key} = masterAndKey(stage)
      const nodes = stage.sim.running().filter((node) => node !== stage.node(i))
      for (const node of nodes) node.pause()
      yield* lacksLeaseFor(stage, i, UNSURE_MS)
      const write = ask(stage, i, `INCR ${key}`)
      yield stage.wait(LEASE_MS_MAX / 4)
      for (const node of nodes) node.resume()
      yield stage.must('the write runs once', () => write.reply === ':1\r\n', SERVED_MS)
    },
  },
]
