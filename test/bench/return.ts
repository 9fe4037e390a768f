/**
 * What a node of three gets over the network when it comes back with its disk, after it was away while 1 % of the keys
 * changed. One replica, values of 100 bytes. Beside it what it got when it joined with nothing.
 */
import {mkdtempSync, rmSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {BUCKET_COUNT} from '../../src/constants.ts'
import {startKvCommand} from '../support/kv.ts'
import {encodeCommand, rawConnection, type RawConnection} from '../support/raw-connection.ts'
import {waitFor} from '../support/wait.ts'
import type {PartOptions} from './options.ts'

const VALUE_BYTES = 100
const BATCH = 2_000
const TIMEOUT_MS = 300_000

type Served = Awaited<ReturnType<typeof startKvCommand>>

interface State {
  readonly members: readonly {readonly port: number; readonly copies: number; readonly isDown: boolean}[]
}

const nameOf = (i: number): string => `key:${String(i).padStart(8, '0')}`

/** Sets keys at each of these nodes; whoever does not have one says MOVED, and both do while its bucket moves. */
async function set(nodes: readonly RawConnection[], keys: readonly number[], fill: string): Promise<void> {
  for (let left = keys; left.length > 0;) {
    const requests = Buffer.concat(left.map((i) => encodeCommand(['SET', nameOf(i), fill.repeat(VALUE_BYTES)])))
    const answers = await Promise.all(
      nodes.map((node) => {
        node.write(requests)
        return node.replies(left.length, TIMEOUT_MS)
      }),
    )
    left = left.filter((_key, i) => answers.every((replies) => replies[i]!.toString() !== '+OK\r\n'))
  }
}

async function atRest(node: RawConnection, isWanted: (state: State) => boolean): Promise<State> {
  const look = async (): Promise<State | false> => {
    const text = await node.call('CLUSTER', 'STATE')
    const state = JSON.parse(text.replace(/^[^{]*/, '')) as State
    const parts = ['"underReplicated":""', '"moves":[]', '"isBalancing":false']
    return parts.every((part) => text.includes(part)) && isWanted(state) && state
  }
  return waitFor('all copies are where they shall be', look, {timeoutMs: TIMEOUT_MS, intervalMs: 200})
}

async function received(port: number): Promise<number> {
  const connection = await rawConnection(port)
  const info = await connection.call('INFO', 'replication')
  connection.close()
  return Number(/kv_peer_received_bytes:(\d+)/.exec(info)![1])
}

export async function runReturn({isQuick, keys = isQuick ? 20_000 : 1_000_000}: PartOptions): Promise<void> {
  const awaySeconds = isQuick ? 2 : 60
  const dir = mkdtempSync(join(tmpdir(), 'kv-return-'))
  const nodes: Served[] = []
  try {
    const start = (i: number, ...flags: string[]): Promise<Served> =>
      startKvCommand(['--data-dir', join(dir, String(i)), ...flags])
    const first = await start(0)
    nodes.push(first)
    const one = await rawConnection(first.port)
    for (let i = 0; i < keys; i += BATCH) await set([one], range(i, Math.min(keys, i + BATCH)), 'a')
    const joining = ['--join', `127.0.0.1:${first.port}`]
    const second = await start(1, ...joining)
    nodes.push(second, await start(2, ...joining))
    const third = nodes[2]!
    const {members} = await atRest(one, ({members}) => members.length === 3)
    const share = members.find(({port}) => port === third.port)!.copies / BUCKET_COUNT
    const held = keys * share * (nameOf(0).length + VALUE_BYTES)
    const atFirst = await received(third.port)

    third.child.process.kill('SIGKILL')
    await third.child.exited
    await waitFor('it is missed', async () => (await one.call('CLUSTER', 'STATE')).includes('"isDown":true'), {
      timeoutMs: TIMEOUT_MS,
    })
    await sleep(2_000)
    const others = [one, await rawConnection(second.port)]
    for (let s = 0; s < awaySeconds; s++) {
      const count = Math.ceil(keys / 100 / awaySeconds)
      await set(
        others,
        range(s * count, (s + 1) * count).map((i) => (i * 7_919) % keys),
        'b',
      )
      await sleep(1_000)
    }
    await atRest(one, () => true)
    const begin = performance.now()
    nodes[2] = await start(2, ...joining)
    await atRest(one, ({members}) => members.every(({isDown, copies}) => !isDown && copies > 0))
    const seconds = (performance.now() - begin) / 1_000
    const back = await received(nodes[2].port)
    const line = (name: string, bytes: number): void =>
      console.log(
        `${name.padEnd(36)}${(bytes / 1e6).toFixed(2).padStart(9)} MB ${((100 * bytes) / held).toFixed(1).padStart(6)} %`,
      )
    line('keys and values that it held', held)
    line('received when it joined with nothing', atFirst)
    line('received when it came back', back)
    console.log(`back with all of its copies after ${seconds.toFixed(1)} s`)
    for (const other of others) other.close()
  } finally {
    for (const node of nodes) node.child.process.kill('SIGKILL')
    await Promise.all(nodes.map((node) => node.child.exited))
    rmSync(dir, {recursive: true, force: true})
  }
}

function range(from: number, to: number): number[] {
  return Array.from({length: to - from}, (_, i) => from + i)
}
