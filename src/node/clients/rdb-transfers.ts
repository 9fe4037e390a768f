/**
 * Answers SYNC. A child process makes the RDB and writes the whole reply, which this file passes to the client as fast
 * as that reads. So the work takes none of the node's time, and its failure is only an error for that client.
 */
import {spawn} from 'node:child_process'
import {once} from 'node:events'
import {setTimeout as sleep} from 'node:timers/promises'
import type {RdbOrder} from '../../rdb/order.ts'
import type {NodeLog} from '../log.ts'
import type {Connection} from './connection.ts'

const BUFFERED_BYTES_MAX = 1024 * 1024
const POLL_MS = 5
const LOOK_MS = 1_000
/** A client that reads nothing for this long is disconnected. The value is the default of Redis' repl-timeout. */
const STALL_MS = 60_000
const WAITING_MAX = 8
/** Sent as a keep-alive while the RDB is being prepared. Clients skip newlines before the reply. */
const NEWLINE = Buffer.from('\n')

export class RdbTransfers {
  readonly #program: string | undefined
  readonly #log: NodeLog
  /** The end of the queue of transfers. They run one at a time, because each needs memory and disk space. */
  #last = Promise.resolve()
  #count = 0

  constructor(program: string | undefined, log: NodeLog) {
    this.#program = program
    this.#log = log
  }

  /** Resolves when the client has its answer or is gone. Errors: none. */
  async send(connection: Connection, order: () => RdbOrder): Promise<void> {
    const fail = (text: string): void => connection.complete((out) => out.error(`ERR ${text}`))
    // Yield first, because the engine is still executing the SYNC request.
    await Promise.resolve()
    if (this.#program === undefined) return fail('this node was not started by kv, so it cannot make an RDB')
    if (this.#count > WAITING_MAX) return fail('too many clients wait for an RDB: try again later')
    const transfer = {hasBegun: false}
    const timer = setInterval(() => transfer.hasBegun || connection.relayPieces([NEWLINE]), LOOK_MS)
    this.#count++
    this.#last = this.#last.then(async () => {
      const problem = await this.#run(connection, order, transfer).catch((error: Error) => error.message)
      if (problem === null) return connection.end()
      this.#log.warn({client: connection.session.address, problem}, 'a client did not get the RDB that it asked for')
      if (transfer.hasBegun) connection.destroy()
      else fail(`no RDB: ${problem}`)
    })
    await this.#last
    this.#count--
    clearInterval(timer)
  }

  /** Runs one transfer. Returns a description of the failure, or null on success. */
  async #run(connection: Connection, order: () => RdbOrder, transfer: {hasBegun: boolean}): Promise<string | null> {
    const isGone = (): boolean => connection.isEnding || connection.transport.isDestroyed
    if (isGone()) return 'the client has left'
    const line = `${JSON.stringify(order())}\n`
    const child = spawn(process.execPath, [this.#program!], {stdio: 'pipe'})
    await once(child, 'spawn')
    const closed = new Promise<number | string | null>((end) =>
      child.on('close', (code, signal) => end(code ?? signal)),
    )
    let said = ''
    child.stderr.on('data', (bytes: Buffer) => (said = (said + bytes.toString()).slice(-1_000)))
    // When the child's stdin closes, the child removes its files and exits. That also happens if the node dies.
    child.stdin.on('error', () => undefined).write(line)
    const timer = setInterval(() => isGone() && child.stdin.end(), LOOK_MS)
    try {
      for await (const bytes of child.stdout as AsyncIterable<Buffer>) {
        transfer.hasBegun = true
        connection.relayPieces([bytes])
        for (const endMs = performance.now() + STALL_MS; connection.bufferedBytes > BUFFERED_BYTES_MAX && !isGone();) {
          if (performance.now() > endMs) return 'the client has stopped reading'
          await sleep(POLL_MS)
        }
        if (isGone()) return 'the client has left'
      }
      const end = await closed
      return end === 0 ? null : said.trim() || `its process has ended with ${end}`
    } finally {
      clearInterval(timer)
      child.stdin.end()
      await closed
    }
  }
}
