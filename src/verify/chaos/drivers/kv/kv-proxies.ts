/**
 * The `kv proxy` processes of a run. They reach the nodes through the tester's network. A fault of the network that
 * hits a node also hits its links to p2, as when a machine is cut off. It spares those to p1, which can therefore still
 * talk to a deposed master.
 */
import {formatAddress, type Address} from '../../../../base/address.ts'
import {launcher} from '../../../../cli/framework/launcher.ts'
import {Connection} from '../../../../client/connection/connection.ts'
import {pause} from '../../deadline.ts'
import {ProcessPlace, type PlaceOptions, type StartProblem} from '../place.ts'
import type {Processes, Running} from '../processes.ts'

export const PROXY_NAMES = ['p1', 'p2']
export const DISTURBED_PROXIES = ['p2']
const POLL_MS = 50

export class ProxyPlace extends ProcessPlace {
  /** Maps each node's standalone port to the port of the tester's listener that leads to it. */
  readonly #via: Readonly<Record<number, number>>

  constructor(options: PlaceOptions, via: Readonly<Record<number, number>>, processes: Processes) {
    super(options, processes)
    this.#via = via
  }

  protected override launch(nodes: readonly Address[]): Running {
    const file = import.meta.url.endsWith('.ts') ? './proxy-preload.ts' : './proxy-preload.js'
    const flags = ['--node', nodes.map(formatAddress).join(','), '--port', String(this.address.port)]
    const args = ['--import', new URL(file, import.meta.url).href, launcher(), 'proxy', ...flags]
    const env = {KV_CHAOS_VIA: JSON.stringify(this.#via)}
    return this.processes.start({name: this.name, command: process.execPath, args, env})
  }

  protected override async ready(running: Running): Promise<StartProblem | null> {
    for (; running.exit === null; await pause(POLL_MS)) if (await this.#serves().catch(() => false)) return null
    return this.endedEarly(running)
  }

  async #serves(): Promise<boolean> {
    const connection = await Connection.connect(this.address, {resp: 2})
    await connection.call(['DBSIZE']).finally(() => connection.close())
    return true
  }
}
