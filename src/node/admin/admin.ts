/** Connects the admin port's server to the engine's statistics. */
import {describeCluster} from '../../core/commands/cluster/cluster-state.ts'
import {viewOf} from '../../core/execution/topology/view.ts'
import {AdminServer, textAnswer, type Answer} from './admin-server.ts'
import {checksText, isReady, Readiness, verdictText, type NodePhase} from './health.ts'
import {readMetrics} from './metrics.ts'
import {METRICS_CONTENT_TYPE, metricsText} from './metrics-text.ts'
import {ProcessMeter} from './process-meter.ts'
import type {Address} from '../../base/address.ts'
import type {Certificates} from '../tls/certificates.ts'
import type {Engine} from '../../core/engine.ts'

const READINESS_MS = 250

export interface AdminParts {
  readonly engine: Engine
  readonly phase: () => NodePhase
  /** The connected clients. */
  readonly clients: {readonly size: number}
}

export class Admin {
  readonly #parts: AdminParts
  readonly #meter: ProcessMeter
  readonly #server: AdminServer
  readonly #readiness: Readiness
  #timer: NodeJS.Timeout | undefined
  readonly routes: Readonly<Record<string, (query: URLSearchParams) => Answer>>
  /** The address that the admin port is bound to. */
  address: Address = {host: '', port: 0}

  constructor(parts: AdminParts, certificates: Certificates | null = null) {
    const {engine} = parts
    this.#parts = parts
    this.#readiness = new Readiness(engine, parts.phase)
    this.#meter = new ProcessMeter((ms) => engine.stats.latency.note('gc', Date.now(), ms))
    this.routes = {
      '/metrics': () => this.#metrics(),
      '/livez': () => textAnswer(200, 'alive\n'),
      '/readyz': (query) => this.#readyz(query.has('verbose')),
      '/cluster': () => ({status: 200, type: 'application/json', body: `${JSON.stringify(describeCluster(engine))}\n`}),
    }
    this.#server = new AdminServer(this.routes, certificates)
  }

  /** Port 0 picks any free port. Errors: E_PORT_IN_USE, E_ADDRESS. */
  async listen(host: string, port: number): Promise<void> {
    this.address = {host, port: await this.#server.listen(host, port)}
    this.watch()
  }

  /** Starts the periodic readiness check. Call this instead of `listen` if another process serves the routes. */
  watch(): void {
    this.#timer = setInterval(() => void this.#readiness.look(), READINESS_MS)
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#server.stop()
    this.#meter.stop()
  }

  #metrics(): Answer {
    const {engine, clients} = this.#parts
    engine.setTime(Date.now())
    const sources = {
      ...{engine, facts: engine.host.facts(), view: viewOf(engine), meter: this.#meter},
      clients: clients.size,
    }
    return {status: 200, type: METRICS_CONTENT_TYPE, body: metricsText(readMetrics(sources))}
  }

  #readyz(isVerbose: boolean): Answer {
    const checks = this.#readiness.look()
    return textAnswer(isReady(checks) ? 200 : 503, isVerbose ? checksText(checks) : verdictText(checks))
  }
}
