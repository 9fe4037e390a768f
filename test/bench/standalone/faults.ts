/** What clients see of a move and of a kill: a few on a large database, and 10,000 through one node. */
import {formatBytes} from '../../../src/tools/text/units.ts'
import {ERR_OUTCOME_UNKNOWN} from '../../../src/protocol/kvbatch.ts'
import {moveDatabase} from '../../e2e/support/moves.ts'
import {encodeCommand, rawConnection, withConnection, type RawConnection} from '../../support/raw-connection.ts'
import {sleep} from '../../support/wait.ts'
import {printTable, type Cell} from '../report.ts'
import type {PartOptions} from '../options.ts'
import {rssBytes} from '../../support/process-memory.ts'
import {withNodes} from './nodes.ts'
import type {NodeProcess} from '../../e2e/support/processes.ts'

const VALUE_BYTES = 4_000
const BATCH = 250
const PATIENCE_MS = 1_800_000

/**
 * Each client counts up a key of its own. Errors: an acknowledged count is lost or doubled, or any error but that of an
 * unknown outcome.
 */
async function underLoad(
  name: string,
  clients: readonly RawConnection[],
  restMs: number,
  work: () => Promise<void>,
): Promise<Cell[]> {
  const seen = {isOver: false, pauseMs: 0, done: 0, unknown: 0}
  const count = async (client: RawConnection, i: number): Promise<void> => {
    await sleep((restMs * i) / clients.length)
    for (let least = 1, most = 1; !seen.isOver || most > least; await sleep(restMs)) {
      const began = performance.now()
      client.write(encodeCommand(['INCR', `${name}:${i}`]))
      const reply = String(await client.reply(PATIENCE_MS)).slice(1, -2)
      seen.pauseMs = Math.max(seen.pauseMs, performance.now() - began)
      seen[reply === ERR_OUTCOME_UNKNOWN ? 'unknown' : 'done']++
      if (reply === ERR_OUTCOME_UNKNOWN) most++
      else if (Number(reply) >= least && Number(reply) <= most) least = most = Number(reply) + 1
      else throw new Error(`${name}: ${reply}, not ${least} to ${most}`)
    }
  }
  const began = performance.now()
  const fault = sleep(1_000)
    .then(work)
    .then(() => sleep(3_000))
  await Promise.all([...clients.map(count), fault.finally(() => (seen.isOver = true))])
  return [name, (performance.now() - began) / 1000, seen.done, seen.unknown, seen.pauseMs]
}

/** Calls `visit` with each batch of keys and their values. */
function eachBatch(
  {standalonePort}: NodeProcess,
  bytes: number,
  visit: (client: RawConnection, pairs: [string, Buffer][]) => Promise<void>,
): Promise<void> {
  return withConnection(standalonePort, async (client) => {
    for (let first = 0; first * VALUE_BYTES < bytes; first += BATCH) {
      await visit(
        client,
        Array.from({length: BATCH}, (_, i) => [`key:${first + i}`, Buffer.alloc(VALUE_BYTES, `${first + i} `)]),
      )
    }
  })
}

function run(bytes: number, connections: number, restMs: number): Promise<void> {
  return withNodes(3, 1, async (cluster) => {
    const [entry, second, third] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess]
    await eachBatch(entry, bytes, async (client, pairs) => void (await client.call('MSET', ...pairs.flat())))
    const clients: RawConnection[] = []
    try {
      while (clients.length < connections) clients.push(await rawConnection(entry.standalonePort))
      // One of the two has no copy.
      const rows = [
        await underLoad('first move', clients, restMs, () => moveDatabase(cluster, 0, second, PATIENCE_MS)),
        await underLoad('second move', clients, restMs, () => moveDatabase(cluster, 0, third, PATIENCE_MS)),
        await underLoad('kill', clients, restMs, () => third.kill()),
      ]
      await eachBatch(entry, bytes, async (client, pairs) => {
        const reply = await client.call('MGET', ...pairs.map(([key]) => key))
        if (reply !== String(encodeCommand(pairs.map(([, value]) => value))))
          throw new Error(`wrong from ${pairs[0]![0]} on`)
      })
      const title = `${formatBytes(bytes)}, read back whole; ${connections} clients through a node of ${formatBytes(rssBytes(entry.child!.pid))} RSS`
      printTable(title, ['', 'seconds', 'writes', 'outcome unknown', 'longest pause ms'], rows)
    } finally {
      for (const client of clients) client.close()
    }
  })
}

export const runLarge = ({bytes = 256 * 1024 * 1024}: PartOptions): Promise<void> => run(bytes, 10, 3)
export const runCrowd = (): Promise<void> => run(VALUE_BYTES * BATCH, 10_000, 1_000)
