/**
 * The proxy of a demo. Like its dashboard it runs in the demo's own process, so it outlives every node and ends with
 * the demo.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {SILENT_LOG} from '../../node/log.ts'
import {startProxy} from '../proxy/start-proxy.ts'
import {isPortFree} from './free-port.ts'
import type {DemoNode} from './demo.ts'

const HOST = '127.0.0.1'

/** Resolves to the proxy's URL. If `port` is 0 or taken, a free port is used. */
export async function startDemoProxy(nodes: readonly DemoNode[], port: number, signal: AbortSignal): Promise<string> {
  const proxy = await startProxy(
    {
      ...{nodes: standaloneAddresses(nodes), access: {}, onUnknownOutcome: null, allowsOpen: false, maxClients: 10_000},
      onMessageGap: 'close',
      ...{hosts: [HOST], port: (await isPortFree(port)) ? port : 0, socket: null, admin: null, tls: null, drainMs: 0},
    },
    SILENT_LOG,
  )
  if (signal.aborted) proxy.close()
  else signal.addEventListener('abort', () => proxy.close(), {once: true})
  return `redis://${formatAddress({host: HOST, port: proxy.port!})}/0`
}

/** The line that starts a proxy for a detached demo. `self` is how this reader starts kv. */
export function proxyLine(nodes: readonly DemoNode[], self: string): string {
  return `${self} proxy --node ${standaloneAddresses(nodes).map(formatAddress).join()} --port 0`
}

function standaloneAddresses(nodes: readonly DemoNode[]): Address[] {
  return nodes.flatMap(({address: {host}, standalonePort: port}) => (port === undefined ? [] : {host, port}))
}
