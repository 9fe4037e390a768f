/**
 * The history after real crashes: `kv chaos` kills nodes, then all of them are restarted, and `kv events` must have
 * every kill.
 *
 * @module-tag release
 */
import {readdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {kv} from '../cli/kv-command.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {ProcessCluster, type NodeProcess} from './support/processes.ts'
import type {HistoryEvent} from '../../src/base/monitoring/cluster-event.ts'
import type {RunRecord} from '../../src/verify/chaos/run-record.ts'

/**
 * The tester's hook only asks, by the name of a file. The test owns the processes; it carries the request out, and
 * deletes the file.
 */
const ON_FAULT = `#!/bin/sh
request="$(dirname "$0")/$2-\${3##*:}.request"
touch "$request"
while [ -e "$request" ]; do sleep 0.02; done
`

test('after kv chaos and a restart of all nodes, kv events has every kill', {timeout: 240_000}, async () => {
  const cluster = await ProcessCluster.start(4)
  onTestFinished(() => cluster.stop())
  await cluster.settled(2)
  const ports = cluster.ports
  const address = `127.0.0.1:${ports[0]}`
  const kills: {readonly node: string; readonly time: number}[] = []
  const kill = (node: NodeProcess): Promise<void> => {
    kills.push({node: `127.0.0.1:${node.port}`, time: Date.now()})
    return node.kill()
  }

  const folder = tempDir('events').path
  const hook = join(folder, 'on-fault.sh')
  writeFileSync(hook, ON_FAULT, {mode: 0o755})
  let isOver = false
  const flags = `--faults kill --seconds 15 --every 3s --rate 200 --clients 10 --keys 500 --seed 1 --report ${folder}/report`
  const chaos = run('./bin/kv', ['chaos', '--attach', address, '--on-fault', hook, ...flags.split(' ')], {
    cwd: REPO_ROOT,
    timeoutMs: 180_000,
  })
  void chaos.finally(() => (isOver = true))
  const nextRequest = (): string | boolean =>
    isOver || (readdirSync(folder).find((name) => name.endsWith('.request')) ?? false)
  for (;;) {
    const request = await waitFor('a fault', nextRequest, {timeoutMs: 120_000})
    if (typeof request !== 'string') break
    const [phase, port] = request.split(/[-.]/)
    const node = cluster.nodes[ports.indexOf(Number(port))]!
    await (phase === 'begin' ? kill(node) : node.start(ports))
    rmSync(join(folder, request))
  }
  const {exit, stdout} = await chaos
  expect(exit, stdout).toBe(0)
  const {faults} = JSON.parse(readFileSync(join(folder, 'report/report.json'), 'utf8')) as RunRecord
  expect(kills).toHaveLength(faults.length)
  expect(kills.length).toBeGreaterThan(1)

  // Started again at once, as a supervisor would.
  await cluster.settled(2)
  await kill(cluster.nodes[1]!)
  await cluster.nodes[1]!.start(ports)
  await cluster.settled(2)

  await cluster.stop()
  const stoppedAt = Date.now()
  await Promise.all(cluster.nodes.map((node) => node.start([])))
  await cluster.settled(2)
  const lines = (await kv(['events', '--node', address, '--json'])).stdout.trim().split('\n')
  const events = lines.map((line) => JSON.parse(line) as HistoryEvent)
  // On an overloaded machine a running node may be declared down too. It is still connected then.
  const ofKind = (kind: string): HistoryEvent[] =>
    events.filter((event) => event.kind === kind && event.time < stoppedAt && event.cause !== 'silent')
  const downs = ofKind('node-down')
  expect(
    downs.map(({node}) => node),
    lines.join('\n'),
  ).toEqual(kills.map(({node}) => node))
  const failovers = ofKind('failover').map(({node, time}) => `${node} ${time}`)
  expect(failovers.length).toBeGreaterThan(1)
  expect(downs.map(({node, time}) => `${node} ${time}`).filter((down) => failovers.includes(down))).toEqual(failovers)
  const errorsMs = downs.map(({time, durationMs = 0}, i) => time - durationMs - kills[i]!.time)
  console.log(`${kills.length} kills; the history's times differ from theirs by ${errorsMs.join(', ')} ms`)
  for (const [i, {durationMs}] of downs.entries()) {
    // A leader that follows its own killed process knows only that it happened before its start.
    expect(Math.abs(errorsMs[i]!)).toBeLessThan(durationMs === undefined ? 10_000 : 500)
  }
  const last = events.filter(({kind, time}) => kind === 'node-down' && time >= stoppedAt)
  expect(last.map(({node}) => node).sort()).toEqual(ports.map((port) => `127.0.0.1:${port}`).sort())
})
