/**
 * Three nodes with data dirs are backed up while clients write, buckets move and a node is killed. Then the file is
 * restored, and must show one moment:
 *
 *   transfers   move amounts between the accounts of a ledger, whose sum never changes
 *   a chain     one client writes 1, 2, 3 ... to keys on all nodes in turn, so the keys are those of some moment only
 *               if no number is skipped
 */
import assert from 'node:assert/strict'
import {randomBytes} from 'node:crypto'
import {join} from 'node:path'
import {Prng} from '../../../src/base/prng.ts'
import {connect, type KvClient} from '../../../src/client/index.ts'
import {backUp} from '../../tools/backup/support.ts'
import {freePort} from '../../support/ports.ts'
import {withConnection} from '../../support/raw-connection.ts'
import {tempDir} from '../../support/temp.ts'
import {sleep} from '../../support/wait.ts'
import {NodeProcess, ProcessCluster} from './processes.ts'

const VALUE_BYTES = 1_000
const [LEDGERS, ACCOUNTS, BALANCE, LINKS, WRITERS] = [20, 10, 1_000, 30, 4]
const TRANSFER = "redis.call('decrby', KEYS[1], ARGV[1]) return redis.call('incrby', KEYS[2], ARGV[1])"
const LIBRARY = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"
const PATIENCE_MS = 600_000
const range = (count: number): number[] => Array.from({length: count}, (_, i) => i)

export interface Trial {
  readonly megabytes: number
  /** The sizes of the clusters that it is restored into. */
  readonly restoreInto: readonly number[]
  readonly maxPauseMs: number
}

export interface TrialResult {
  readonly keys: number
  readonly backupS: number
  readonly fileMegabytes: number
  readonly longestPauseMs: number
  readonly transfers: number
  /** A write that is under way at the killed node may fail. */
  readonly errorsBeforeKill: number
  readonly errorsAfterKill: number
  /** Until the first node serves, and until all have their share. */
  readonly restores: readonly {readonly nodes: number; readonly servesS: number; readonly settledS: number}[]
}

export async function tryBackup({megabytes, restoreInto, maxPauseMs}: Trial): Promise<TrialResult> {
  const nodes = await ProcessCluster.start(3)
  let taken
  try {
    await nodes.settled(2)
    taken = await underFaults(nodes, megabytes, maxPauseMs)
  } finally {
    await nodes.stop()
  }
  const {path, ...figures} = taken
  const restores = []
  for (const count of restoreInto) restores.push(await restore(path, count, figures.keys))
  return {...figures, restores}
}

/** Half of each value is random, so it shrinks to about half. */
async function fill(client: KvClient, megabytes: number): Promise<void> {
  for (let batch = 0; batch < megabytes; batch++) {
    const noise = randomBytes(VALUE_BYTES * 500).toString('hex')
    const valueOf = (i: number): string => noise.slice(i * VALUE_BYTES, (i + 1) * VALUE_BYTES)
    await Promise.all(range(1_000).map((i) => client.set(`fill:${batch}:${i}`, valueOf(i), {idempotent: true})))
  }
  for (const ledger of range(LEDGERS))
    await Promise.all(range(ACCOUNTS).map((account) => client.set(`{ledger${ledger}}${account}`, BALANCE)))
  for (const link of range(LINKS)) await client.set(`chain:${link}`, link)
  await client.send(['FUNCTION', 'LOAD', LIBRARY])
  await client.send(['ACL', 'SETUSER', 'shop', 'on', '>pw', '~*', '+@all'])
}

async function underFaults(
  nodes: ProcessCluster,
  megabytes: number,
  maxPauseMs: number,
): Promise<Omit<TrialResult, 'restores'> & {readonly path: string}> {
  const client = await connect(
    nodes.ports.map((port) => `127.0.0.1:${port}`),
    {timeoutMs: 60_000},
  )
  await fill(client, megabytes)
  await nodes.settled(2, PATIENCE_MS)
  const counts = {transfers: 0, errorsBeforeKill: 0, errorsAfterKill: 0}
  const faults: {move?: Promise<unknown>; kill?: Promise<void>} = {}
  let isOver = false
  const failed = (): void => void counts[faults.kill ? 'errorsAfterKill' : 'errorsBeforeKill']++
  const transfer = async (random: Prng): Promise<void> => {
    for (; !isOver; await sleep(2)) {
      const ledger = random.below(LEDGERS)
      const keys = range(2).map(() => `{ledger${ledger}}${random.below(ACCOUNTS)}`)
      await client.send(['EVAL', TRANSFER, 2, ...keys, random.below(100)]).then(() => counts.transfers++, failed)
    }
  }
  const chain = async (): Promise<void> => {
    for (let n = LINKS; !isOver;) await client.set(`chain:${n % LINKS}`, n, {idempotent: true}).then(() => n++, failed)
  }
  const load = Promise.all([chain(), ...range(WRITERS).map((i) => transfer(new Prng(i + 1)))])
  const [stays, target, victim] = nodes.nodes as [NodeProcess, NodeProcess, NodeProcess]
  const id = (await withConnection(target.port, (admin) => admin.call('CLUSTER', 'MYID'))).split('\r\n')[1]
  const onProgress = ({buckets}: {buckets: number}): void => {
    if (buckets > 1_000)
      faults.move ??= nodes.linked((link) => link.change({type: 'target', node: id, buckets: '0-999'}))
    if (buckets > 10_000) faults.kill ??= victim.kill()
  }
  try {
    const beganMs = performance.now()
    const {path, keys, bytes, longestPauseMs} = await backUp(stays.port, {maxPauseMs, onProgress, timeoutMs: 120_000})
    assert(faults.move && faults.kill, 'both faults came during the backup')
    await Promise.all([faults.move, faults.kill])
    return {path, keys, backupS: since(beganMs), fileMegabytes: Math.round(bytes / 1e6), longestPauseMs, ...counts}
  } finally {
    isOver = true
    await load
    await client.close()
  }
}

async function restore(path: string, count: number, keys: number): Promise<TrialResult['restores'][number]> {
  const nodes = new ProcessCluster()
  try {
    const beganMs = performance.now()
    const first = new NodeProcess(await freePort(), {dataDir: join(tempDir('restored').path, 'n'), load: [path]})
    nodes.nodes.push(first)
    await first.start([], PATIENCE_MS)
    const servesS = since(beganMs)
    for (let i = 1; i < count; i++) await nodes.add()
    await nodes.settled(Math.min(2, count), PATIENCE_MS)
    const settledS = since(beganMs)
    await requireOneMoment(nodes, keys)
    return {nodes: count, servesS, settledS}
  } finally {
    await nodes.stop()
  }
}

async function requireOneMoment(nodes: ProcessCluster, keys: number): Promise<void> {
  const client = await connect(`127.0.0.1:${nodes.ports.at(-1)}`, {user: 'shop', password: 'pw'})
  try {
    const numbers = (names: readonly string[]): Promise<number[]> =>
      Promise.all(names.map(async (name) => Number(await client.get(name))))
    const sum = (all: readonly number[]): number => all.reduce((total, one) => total + one, 0)
    for (const ledger of range(LEDGERS))
      assert.equal(
        sum(await numbers(range(ACCOUNTS).map((account) => `{ledger${ledger}}${account}`))),
        ACCOUNTS * BALANCE,
        'a violation of the sum',
      )
    const chain = await numbers(range(LINKS).map((link) => `chain:${link}`))
    assert.equal(
      Math.max(...chain) - Math.min(...chain),
      LINKS - 1,
      `a violation, the chain is of no one moment: ${chain.join()}`,
    )
    assert.equal(await client.send(['FCALL', 'answer', 0]), 42)
    const sizes = await Promise.all(nodes.ports.map((port) => withConnection(port, (admin) => admin.call('DBSIZE'))))
    assert.equal(sum(sizes.map((reply) => Number(reply.slice(1)))), keys)
  } finally {
    await client.close()
  }
}

function since(beganMs: number): number {
  return Math.round((performance.now() - beganMs) / 100) / 10
}
