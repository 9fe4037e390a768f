/**
 * Runs `kv proxy` in the foreground. A signal makes it drain, and a second one cuts the connections. With `--json` it
 * prints the same events as a node, which is how a parent process learns the port.
 */
import {collectGarbage} from '../../threads/collect.ts'
import {startProxy, type ProxyStart, type RunningProxy} from './start-proxy.ts'
import type {ProxyLog} from '../../proxy/host.ts'

/** Wrappers signal both the process and its group. The same signal within this time is that echo. */
const ECHO_MS = 200
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export type ProxyEvent =
  | {
      readonly event: 'started'
      readonly host: string
      /** Null if that port was not requested. */
      readonly port: number | null
      readonly socket: string | null
      readonly adminPort: number | null
      readonly pid: number
    }
  | {readonly event: 'stopping'; readonly cause: string}
  | {readonly event: 'stopped'; readonly exitCode: 0}

/**
 * Resolves when the proxy has stopped. `isBoundToParent`: it also stops when its IPC channel closes. Errors: those of
 * `startProxy`.
 */
export async function runProxy(
  options: ProxyStart,
  log: ProxyLog,
  tell: (event: ProxyEvent) => void,
  isBoundToParent: boolean,
): Promise<void> {
  const {promise: stopCause, resolve: stop} = Promise.withResolvers<string>()
  let proxy: RunningProxy | null = null
  let firstAtMs: number | null = null
  const signalled = (cause: string): void => {
    firstAtMs ??= performance.now()
    if (performance.now() - firstAtMs > ECHO_MS) proxy?.close()
    stop(cause)
  }
  for (const signal of SIGNALS) process.on(signal, signalled)
  if (isBoundToParent) process.once('disconnect', () => stop('the parent process ended'))
  try {
    proxy = await startProxy(options, log)
    // The command line has left some MB of garbage, and the proxy makes too little to cause a full collection.
    collectGarbage()
    const where = {host: options.hosts[0]!, port: proxy.port, socket: options.socket?.path ?? null}
    log.info(where, 'serving')
    tell({event: 'started', ...where, adminPort: proxy.adminPort, pid: process.pid})
    const cause = await stopCause
    log.info({cause}, 'draining')
    tell({event: 'stopping', cause})
    await proxy.drain()
    log.info({}, 'stopped')
    tell({event: 'stopped', exitCode: 0})
  } finally {
    for (const signal of SIGNALS) process.off(signal, signalled)
    // An open IPC channel alone would keep the process alive.
    if (process.connected) process.disconnect?.()
  }
}
