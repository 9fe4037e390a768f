/**
 * Scripts and functions in a cluster of real processes: loaded once, known everywhere.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {sha1} from '../../src/base/native/sha1.ts'
import {LOG_SEGMENT_BYTES} from '../../src/constants.ts'
import {openLogReader} from '../../src/datalog/reader/log-reader.ts'
import {outlineLog} from '../../src/datalog/rebuild/outline.ts'
import {send} from '../released/content.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {ProcessCluster} from './support/processes.ts'
import {RAFT_COMPACT_ENTRIES} from '../../src/core/cluster/membership/raft-options.ts'

const library = (result: number): string =>
  `#!lua name=l\nredis.register_function('f', function() return ${result} end)`
const bySha = (result: number): string[] => ['EVALSHA', sha1(`return ${result}`), '0']

test('all nodes know a loaded script: at once, after joining, and after all were killed', async () => {
  const cluster = await ProcessCluster.start(3)
  onTestFinished(() => cluster.stop())
  await cluster.settled(2)
  const ask = async (i: number, ...request: string[]): Promise<string> =>
    (await send(cluster.ports[i % cluster.ports.length]!, [request]))[0]!
  const answers = async (...request: string[]): Promise<string> =>
    [...new Set(await Promise.all(cluster.ports.map((_, i) => ask(i, ...request))))].join()

  for (let i = 0; i < 12; i++) {
    await ask(i, 'SCRIPT', 'LOAD', `return ${i}`)
    expect(await answers(...bySha(i))).toBe(`:${i}\r\n`)
    await ask(i + 1, 'SCRIPT', 'FLUSH')
    expect(await answers(...bySha(i))).toMatch(/^-NOSCRIPT [^,]*$/)
  }
  const loads = await Promise.all([0, 1, 2].map((i) => ask(i, 'FUNCTION', 'LOAD', library(i))))
  expect(loads.filter((reply) => reply.includes('already exists'))).toHaveLength(2)
  await ask(1, 'EVAL', 'return -1', '0')
  const untilKnown = (): Promise<unknown> =>
    waitFor(
      'all nodes know all',
      async () =>
        (await answers(...bySha(-1))) + (await answers('FCALL', 'f', '0')) ===
        `:-1\r\n:${loads.indexOf('$1\r\nl\r\n')}\r\n`,
      {timeoutMs: 60_000},
    )
  await untilKnown()

  // So many that a new node gets them by a snapshot.
  await Promise.all(
    Array.from({length: 20}, (_, i) =>
      send(
        cluster.ports[0]!,
        Array.from({length: RAFT_COMPACT_ENTRIES / 16}, (_, j) => ['SCRIPT', 'LOAD', `return ${i}.${j}`]),
      ),
    ),
  )
  const dir = tempDir('scripts').path
  await cluster.add({
    isVoterOnly: true,
    dataLog: {dir, ack: 'async', segmentBytes: LOG_SEGMENT_BYTES, isDaily: false, isCompressed: false},
  })
  await untilKnown()
  const {ports} = cluster
  await cluster.stop()
  await Promise.all(cluster.nodes.map((node) => node.start(ports, 90_000)))
  await untilKnown()
  await waitFor(
    'the data log has the library',
    async () => (await outlineLog((await openLogReader(dir)).entries())).catalog?.libraries[0],
    {timeoutMs: 60_000},
  )
})
