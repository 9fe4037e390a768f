/** The process of the proxy of `kv start`. */
import {tuneRuntime} from '../../node/runtime/v8-flags.ts'
import {runSupervised} from '../../supervisor/supervised.ts'
import {collectGarbage} from '../../threads/collect.ts'
import type {NodeExit} from '../../node/options.ts'
import type {ProxyStart, RunningProxy} from '../proxy/start-proxy.ts'

// Tune V8 before the proxy's modules are loaded, because loading them would permanently enlarge the young generation.
tuneRuntime()
const {startProxy} = await import('../proxy/start-proxy.ts')
const stopped = Promise.withResolvers<NodeExit>()
let proxy: RunningProxy | undefined

runSupervised<ProxyStart>({
  async start(options, log) {
    proxy = await startProxy(options, log)
    collectGarbage()
    return {started: {address: {host: options.hosts[0]!, port: proxy.port!}}, stopped: stopped.promise}
  },
  obey(order) {
    if (order.type === 'force') proxy?.close()
    if (order.type === 'stop') void proxy?.drain().then(() => stopped.resolve({exitCode: 0, reason: order.cause}))
  },
})
