/**
 * A place in a Redis Cluster: one redis-server (or valkey-server) with Redis' defaults, except for its address and, on
 * request, the node timeout. It connects from its own IP address, 127.0.1.n, so that another node's proxy can identify
 * it.
 */
import {mkdirSync} from 'node:fs'
import {resolve} from 'node:path'
import {Connection} from '../../../../client/connection/connection.ts'
import {isError, replyText} from '../../../../client/protocol/reply.ts'
import {KvError} from '../../../../errors.ts'
import {pause} from '../../deadline.ts'
import {ProcessPlace, type PlaceOptions, type StartProblem} from '../place.ts'
import type {Processes, Running} from '../processes.ts'

const CONNECT_TIMEOUT_MS = 1_000
const REPLY_TIMEOUT_MS = 3_000
const POLL_MS = 30

export interface RedisPlaceOptions extends PlaceOptions {
  /** The path or name of the program. */
  readonly server: string
  /** The ports on which the process really listens. It announces `port` and `busPort`, which may belong to proxies. */
  readonly ownPort: number
  readonly ownBusPort: number
  readonly busPort: number
  /** The source address of the process's outgoing connections. */
  readonly source: string
  /** Undefined: Redis' default. */
  readonly nodeTimeoutMs: number | undefined
}

export class RedisPlace extends ProcessPlace {
  readonly busPort: number
  readonly #redis: RedisPlaceOptions

  constructor(options: RedisPlaceOptions, processes: Processes) {
    super(options, processes)
    this.busPort = options.busPort
    this.#redis = options
  }

  protected override launch(): Running {
    mkdirSync(this.dataDir, {recursive: true})
    const {server, port, ownPort, ownBusPort, busPort, source, nodeTimeoutMs} = this.#redis
    const settings: Readonly<Record<string, string | number>> = {
      bind: '127.0.0.1',
      // Protected mode lets in 127.0.0.1 alone, and replicas call from 127.0.1.n. `bind` keeps other machines out.
      'protected-mode': 'no',
      port: ownPort,
      // Redis changes into its folder before it opens the log.
      dir: resolve(this.dataDir),
      logfile: resolve(this.processes.logFile(this.name)),
      'cluster-enabled': 'yes',
      'cluster-port': ownBusPort,
      'bind-source-addr': source,
      'cluster-announce-ip': '127.0.0.1',
      'cluster-announce-port': port,
      'cluster-announce-bus-port': busPort,
      ...(nodeTimeoutMs !== undefined && {'cluster-node-timeout': nodeTimeoutMs}),
    }
    const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)])
    return this.processes.start({name: this.name, command: server, args})
  }

  protected override async ready(running: Running): Promise<StartProblem | null> {
    while (running.exit === null) {
      // The server may still be loading its saved data.
      const id = await this.ask('CLUSTER', 'MYID').catch(() => '')
      if (/^[0-9a-f]{40}$/.test(id)) {
        this.nodeId = id
        return null
      }
      await pause(POLL_MS)
    }
    return this.endedEarly(running)
  }

  /** Sends one request to the server's own port, past any link fault. Errors: E_REPLY, E_CONNECT and related codes. */
  async ask(...request: readonly string[]): Promise<string> {
    const connection = await Connection.connect(
      {host: '127.0.0.1', port: this.#redis.ownPort},
      {connectTimeoutMs: CONNECT_TIMEOUT_MS, replyTimeoutMs: REPLY_TIMEOUT_MS},
    )
    try {
      const reply = await connection.send(request)
      if (isError(reply)) throw new KvError('E_REPLY', `${this.name}: ${reply.text}`)
      return replyText(reply) ?? ''
    } finally {
      connection.close()
    }
  }

  /** Like `ask`, for requests that are expected to fail at times. Resolves to whether the request succeeded. */
  async tell(...request: readonly string[]): Promise<boolean> {
    return this.ask(...request).then(
      () => true,
      () => false,
    )
  }
}
