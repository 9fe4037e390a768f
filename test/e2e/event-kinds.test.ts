/**
 * Causes each kind of event in a cluster of real processes. It must then be in `kv events`, in a node's log and in that
 * node's metrics.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {EVENT_KINDS, type HistoryEvent} from '../../src/base/monitoring/cluster-event.ts'
import {PreloadControl} from '../../src/verify/chaos/drivers/kv/preload-control.ts'
import {kv, startKv} from '../cli/kv-command.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {callOnce} from '../support/raw-connection.ts'
import {untilAtRest} from '../support/cluster.ts'
import type {Child} from '../support/child.ts'

/**
 * A migration needs a Redis server, a lack of memory needs full nodes, and a fault needs a bug. They have tests of
 * their own.
 */
const KINDS = Object.keys(EVENT_KINDS).filter((kind) => !['migration', 'memory', 'fault'].includes(kind))
const WAIT = {timeoutMs: 60_000, intervalMs: 200}

interface Node {
  readonly port: number
  readonly address: string
  readonly child: Child
  readonly faults: PreloadControl
}

async function start(folder: string, port: number, words: readonly string[]): Promise<Node> {
  const faults = new PreloadControl(`${folder}/faults-${port}`)
  const {args, env} = faults.forProcess()
  const place = [words[0] === 'log' ? '--dir' : '--data-dir', `${folder}/${port}`, '--port', String(port)]
  const child = startKv([...words, ...place, '--json'], {env: {...env, NODE_OPTIONS: args.join(' ')}})
  onTestFinished(async () => void (child.process.kill('SIGKILL'), await child.exited))
  await waitFor('the node starts', () => child.stdout().includes('\n'), WAIT)
  expect(child.stdout(), child.stderr()).toContain('"started"')
  return {port, address: `127.0.0.1:${port}`, child, faults}
}

/** The node that lives through the whole test. */
class Witness {
  readonly #node: Node

  constructor(node: Node) {
    this.#node = node
  }

  async kv(...args: string[]): Promise<string> {
    const {exit, stdout, stderr} = await kv(args, {env: {KV_NODE: this.#node.address}})
    expect(exit, stdout + stderr).toBe(0)
    return stdout
  }

  get logged(): HistoryEvent[] {
    const lines = this.#node.child.stderr().split('\n').slice(0, -1)
    return lines.flatMap((line) => {
      const {event, msg} = JSON.parse(line) as {event?: HistoryEvent; msg: string}
      return event ? [{...event, text: msg}] : []
    })
  }

  /** Waits until the node has logged an event with these fields. */
  async sees(fields: Partial<Record<keyof HistoryEvent, unknown>>): Promise<void> {
    await expect.poll(() => this.logged, {timeout: WAIT.timeoutMs}).toContainEqual(expect.objectContaining(fields))
  }

  async untilAtRest(): Promise<void> {
    await untilAtRest(this.#node.port, undefined, WAIT.timeoutMs)
  }

  async counted(): Promise<Record<string, number>> {
    const {adminPort} = JSON.parse(this.#node.child.stdout()) as {adminPort: number}
    const text = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text()
    const series = [...text.matchAll(/^kv_events_total\{kind="(.*)"\} (\d+)$/gm)]
    return Object.fromEntries(series.map(([, kind, count]) => [kind!, Number(count)]))
  }
}

async function changeThings(witness: Witness, {port}: Node, folder: string): Promise<void> {
  const by = expect.stringMatching(/^default@127\.0\.0\.1:\d+$/)
  await witness.kv('user', 'set', 'ann', 'on', '--generate-password')
  await witness.sees({kind: 'user', by})
  await witness.kv('config', 'set', 'timeout', '900', 'script-time-limit', '1000')
  await witness.sees({kind: 'setting', by, text: expect.stringContaining('Set timeout to 900')})
  await witness.kv('config', 'unset', 'timeout')
  await witness.sees({kind: 'setting', by, text: expect.stringContaining('Unset timeout')})
  await callOnce(port, 'EVAL', 'while true do end', '0')
  await witness.sees({kind: 'long-script', by, cause: 'killed'})
  await witness.kv('backup', `${folder}/kv.backup`)
  await witness.sees({kind: 'backup', by})
  await witness.kv('restore', `${folder}/kv.backup`)
  await witness.sees({kind: 'restore', by, cause: 'finished'})
  await witness.kv('exec', 'SET', 'a', '1')
  await witness.kv('exec', 'FLUSHALL')
  await witness.sees({kind: 'flush', by})
}

async function fillDisks(witness: Witness, data: Node, log: Node): Promise<void> {
  data.faults.isDiskFull = true
  await witness.kv('bench', '--prefix', 'b:', '--fill', '--mix', 'set', '--requests', '100', '--keys', '100')
  await witness.sees({kind: 'disk', node: data.address, cause: 'failed'})
  await callOnce(data.port, 'SAVE')
  await witness.sees({kind: 'disk', node: data.address, cause: 'save-failed'})
  data.faults.isDiskFull = false
  await witness.sees({kind: 'disk', node: data.address, cause: 'recovered'})
  log.faults.isDiskFull = true
  await witness.kv('exec', 'SET', 'a', '1')
  await witness.sees({kind: 'disk', node: log.address, cause: 'failed'})
  // It reports its disk while it is still up.
  await witness.sees({kind: 'node-down', node: log.address})
  await witness.kv('node', 'remove', log.address, '--yes')
  await witness.sees({kind: 'node-left', node: log.address, cause: 'removed'})
}

test('each kind of event is in the history, the log and the metrics', {timeout: 300_000}, async () => {
  const folder = tempDir('event-kinds').path
  const first = await start(folder, await freePort(), ['node', 'start'])
  const join = ['--join', first.address]
  const own = await start(folder, await freePort(), ['node', 'start', '--admin-port', '0', ...join])
  const witness = new Witness(own)
  const third = await start(folder, await freePort(), ['node', 'start', ...join])
  const log = await start(folder, await freePort(), ['log', 'start', ...join])
  await witness.sees({kind: 'node-joined', node: third.address})
  await witness.sees({kind: 'move', cause: 'rebalance'})
  await witness.untilAtRest()
  await changeThings(witness, third, folder)
  await fillDisks(witness, third, log)
  await witness.kv('cluster', 'check', '--wait')

  first.child.process.kill('SIGKILL')
  const known = {bucketCount: expect.any(Number), durationMs: expect.any(Number)}
  await witness.sees({kind: 'failover', node: first.address, cause: 'disconnected', ...known})
  await start(folder, first.port, ['node', 'start'])
  await witness.sees({kind: 'node-returned', node: first.address, cause: 'restarted'})
  await witness.kv('cluster', 'check', '--wait')

  await witness.kv('config', 'set', 'max-away-seconds', '1')
  await witness.kv('node', 'stop', '--restart', first.address)
  await witness.sees({kind: 'node-stopped', node: first.address, cause: 'restart'})
  await witness.sees({kind: 'node-overdue', node: first.address})
  await start(folder, first.port, ['node', 'start'])
  await witness.kv('cluster', 'check', '--wait')

  await witness.kv('exec', 'CLUSTER', 'CHANGE', JSON.stringify({type: 'replicas', count: 0}))
  await witness.kv('buckets', 'rebalance')
  await witness.untilAtRest()
  third.child.process.kill('SIGKILL')
  await witness.sees({kind: 'node-down', node: third.address, bucketCount: expect.any(Number)})
  await witness.kv('node', 'remove', third.address, '--yes')
  await witness.sees({kind: 'buckets-lost', node: third.address})
  const {lost} = JSON.parse(await witness.kv('exec', 'CLUSTER', 'STATE')) as {lost: string}
  await witness.kv('buckets', 'accept-loss', lost, '--yes')
  await witness.sees({kind: 'buckets-restored', cause: 'accept-loss'})

  const {logged} = witness
  const lines = (await witness.kv('events', '--json')).trim().split('\n')
  const listed = lines.map((line) => (JSON.parse(line) as HistoryEvent).id)
  expect(listed).toEqual(expect.arrayContaining(logged.map(({id}) => id)))
  expect(new Set(logged.map(({kind}) => kind))).toEqual(new Set(KINDS))
  const countOf = (kind: string): number => witness.logged.filter((event) => event.kind === kind).length
  const differing = async (): Promise<unknown[]> => {
    const counted = await witness.counted()
    return KINDS.filter((kind) => counted[kind] !== countOf(kind))
  }
  await expect.poll(differing).toEqual([])
})
