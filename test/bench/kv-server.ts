/** A kv node for benchmarks: `node kv-server.ts PORT [DATA_DIR FSYNC [PORT_TO_JOIN]]`. The same build as `kv node start`, without the CLI around it. */
import {monitorEventLoopDelay} from 'node:perf_hooks'
import type {startNode as StartNode} from '../../src/node/node.ts'
import type {FsyncMode} from '../../src/base/fsync-mode.ts'

const BUILT = '../../dist/src/node/node.js'
const {startNode} = (await import(BUILT)) as {startNode: typeof StartNode}
const [port, dataDir, fsync, join] = process.argv.slice(2)
await startNode({
  host: '127.0.0.1',
  port: Number(port),
  ...(dataDir !== undefined && {dataDir, fsync: fsync as FsyncMode}),
  ...(join !== undefined && {join: [{host: '127.0.0.1', port: Number(join)}]}),
  maxMemoryBytes: 0,
  maxMemoryPolicy: 'noeviction',
  maxClients: 10_000,
  clientIdleTimeoutS: 0,
})

// KV_BENCH_STALLS=1: says once a second, on stderr, how long the loop was held up at worst since the last time.
if (process.env['KV_BENCH_STALLS']) {
  const delay = monitorEventLoopDelay({resolution: 1})
  delay.enable()
  setInterval(() => {
    console.error(`stall max ${(delay.max / 1e6).toFixed(1)} ms`)
    delay.reset()
  }, 1000)
}
