import {mkdtemp, rm} from 'node:fs/promises'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {Flags} from '@oclif/core'
import {wholeNumber} from '../../src/cli/framework/flags.ts'
import {formatAddress} from '../../src/base/address.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {startDashboard} from '../../src/cli/dashboard/dashboard.ts'
import {demoLines, demoUrl, logLine, startDemo, type Demo} from '../../src/cli/demo/demo.ts'
import {proxyLine, startDemoProxy} from '../../src/cli/demo/demo-proxy.ts'
import {isPortFree} from '../../src/cli/demo/free-port.ts'
import {hasPerson} from '../../src/cli/input/prompts.ts'
import {outliveReader} from '../../src/cli/output/closed-pipe.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {selfCommand, shellAddress} from '../../src/tools/text/shell-quote.ts'
import {renderTable} from '../../src/cli/output/table.ts'
import {formatCount} from '../../src/tools/text/units.ts'
import {shortId} from '../../src/tools/cluster/cluster-state.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {BUCKET_COUNT, DEFAULT_PORT} from '../../src/constants.ts'
import {demoSearchLine} from '../../src/cli/demo/demo-index.ts'

/** The port on which clients look for Redis by default. */
const REDIS_PORT = 6379
const SENTINEL_PORT = 26_379

export default class ClusterDemo extends BaseCommand {
  static override summary = 'Start a throw-away cluster to play with.'
  static override description = prose`
    Starts nodes as child processes and waits until they have shared out the buckets and are ready for clients. It then
    prints three lines to paste into another terminal, and opens the console (kv repl). Without a terminal it runs
    until Ctrl-C.

    You can stop or kill a node, and the others keep serving its data. If you kill all nodes at once, as in a power
    cut, the demo restarts them from their data dirs. These folders are deleted when the demo ends. The demo also runs a
    proxy (kv proxy), which hides the death of any node from its clients.

    With --detach the command returns at once and the nodes keep running, in memory only and without the proxy. Stop each with kv node stop.
  `
  static override examples = [
    '<%= config.bin %> cluster demo',
    {description: 'In a script:', command: '<%= config.bin %> cluster demo --detach --json'},
  ]
  static override flags = {
    port: wholeNumber({
      min: 1,
      max: 65_535,
      description: `Port to use. Default: ${DEFAULT_PORT}, or a free one if that is taken.`,
    }),
    'standalone-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      description: `First port for non-cluster clients; ${REDIS_PORT} unless --port is given. Ports that are in use are replaced by free ones.`,
    }),
    'sentinel-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      description: `First port for Sentinel clients (master name mymaster); ${SENTINEL_PORT} unless --port is given.`,
    }),
    nodes: wholeNumber({default: 3, min: 1, max: 20, description: 'How many nodes.'}),
    replicas: wholeNumber({default: 1, min: 0, max: 4, description: 'Replicas per bucket.'}),
    'log-node': Flags.boolean({description: 'Add a data-log node, which writes every change to files.'}),
    detach: Flags.boolean({char: 'd', description: 'Return at once and leave the cluster running.'}),
  }

  /** Prints a line for the user. The console replaces this function, to print above its prompt. */
  #tell = (line: string): void => this.note(line)

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterDemo)
    const port = flags.port ?? ((await isPortFree(DEFAULT_PORT)) ? DEFAULT_PORT : 0)
    const taken = flags.port === undefined && port === 0 ? [DEFAULT_PORT] : []
    const logDir = flags['log-node'] ? await mkdtemp(join(tmpdir(), 'kv-demo-log-')) : undefined
    const dataDir = flags.detach ? undefined : await mkdtemp(join(tmpdir(), 'kv-demo-'))
    const progress = new Progress()
    try {
      const demo = await untilInterrupted((signal) =>
        startDemo({
          ...{port, nodes: flags.nodes, replicas: flags.replicas, isDetached: flags.detach, signal},
          standalonePort: flags['standalone-port'] ?? (flags.port === undefined ? REDIS_PORT : 0),
          sentinelPort: flags['sentinel-port'] ?? (flags.port === undefined ? SENTINEL_PORT : 0),
          ...(logDir !== undefined && {logDir}),
          ...(dataDir !== undefined && {dataDir}),
          onProgress: (text) => progress.update(() => text),
          onLost: ({nodeId, address}, how) =>
            this.#tell(`${shortId(nodeId)} (${formatAddress(address)}) ${lossText(how)}.`),
          onPortTaken: (port) => taken.push(port),
          onDark: () => this.#tell('Lights out: no node is left. Starting them again, with what is on their disks...'),
          onLight: (nodes, tookMs) => {
            const time = (tookMs / 1000).toFixed(1)
            this.#tell(`The lights are on again after ${time} s, and nothing is missing. Encore: ${killLine(nodes)}`)
          },
        }),
      )
      progress.done()
      for (const one of taken.sort((a, b) => a - b))
        this.note(`Another program uses port ${one}, so the demo takes a free one instead.`)
      return await this.#play(demo, logDir, flags)
    } finally {
      progress.done()
      for (const dir of flags.detach ? [] : [logDir, dataDir])
        if (dir !== undefined) await rm(dir, {recursive: true, force: true})
    }
  }

  async #play(
    demo: Demo,
    logDir: string | undefined,
    {detach: isDetached, replicas}: {readonly detach: boolean; readonly replicas: number},
  ): Promise<unknown> {
    const self = selfCommand()
    const lines = [...demoLines(demo.nodes[0]!.address, self)]
    if (logDir !== undefined) lines.push(logLine(demo.nodes.at(-1)!.address, self))
    if (isDetached) {
      const dashboard = `${self} dashboard --node ${shellAddress(demo.nodes[0]!.address)}`
      this.#show(demo, lines, replicas, {dashboard, proxy: proxyLine(demo.nodes, self)}, true)
      const stops = demo.nodes.map(({address}) => `${self} node stop ${shellAddress(address)} --yes`)
      this.print(
        `It keeps running without this terminal; its output is in ${demo.logFile}. To end it:\n\n${indent(stops.join('\n'))}\n`,
      )
      return {...demoJson(demo, lines, logDir), logFile: demo.logFile}
    }
    const isTalking = hasPerson() && process.stdout.isTTY && !this.jsonEnabled()
    // Listen for signals before printing anything, because a reader may stop the demo as soon as it sees output.
    const closing = new AbortController()
    const over = this.#stay(demo, isTalking).finally(() => closing.abort())
    const node = demo.nodes.map(({address}) => formatAddress(address)).join()
    const {url} = await startDashboard({flags: {node}, port: undefined, isLazy: true, signal: closing.signal})
    // The proxy takes the port after those of the nodes, if they have the usual ones.
    const proxyPort = demo.nodes[0]!.standalonePort === REDIS_PORT ? REDIS_PORT + demo.nodes.length : 0
    const proxy = await startDemoProxy(demo.nodes, proxyPort, closing.signal)
    if (this.jsonEnabled()) this.logJson({...demoJson(demo, lines, logDir), dashboard: url, proxyUrl: proxy})
    this.#show(demo, lines, replicas, {dashboard: url, proxy})
    this.print(
      isTalking
        ? 'Or type here, for example `help`. Ctrl-D ends it all and leaves nothing behind.\n'
        : 'Ctrl-C ends it and leaves nothing behind.',
    )
    if (isTalking) await this.#talk(demo)
    await over
    return undefined
  }

  /** Runs the console on the first node. The demo ends when the console does. */
  async #talk(demo: Demo): Promise<void> {
    const {runConsole} = await import('../../src/repl/main.ts')
    try {
      await runConsole({
        ...{seeds: demo.nodes.map(({address}) => address), access: {}, flags: {}, commands: this.config.commands},
        ...{isJson: false, isYes: false, keepsGoing: false, style: this.style, errorStyle: this.errorStyle},
        ...{isGreeting: false, onOpen: (tell) => (this.#tell = tell)},
      })
    } finally {
      // The SIGTERM handler in `#stay` is the one place that stops the demo.
      process.emit('SIGTERM')
    }
  }

  #show(
    demo: Demo,
    lines: readonly string[],
    replicas: number,
    {dashboard, proxy}: {readonly dashboard: string; readonly proxy: string},
    isDetached = false,
  ): void {
    const count = demo.nodes.length === 1 ? 'One node' : `${demo.nodes.length} nodes`
    const time = (demo.readyMs / 1000).toFixed(1)
    this.print(`\n${this.style.bold(`${count}, all yours`)}, and ready after ${time} s.\n`)
    const rows = demo.nodes.map((node) => [
      shortId(node.nodeId),
      this.style.green(formatAddress(node.address)),
      node.name === 'log' ? 'the data log' : `${formatCount(node.bucketCount)} of ${formatCount(BUCKET_COUNT)}`,
      String(node.pid),
      String(node.standalonePort ?? '-'),
      String(node.sentinelPort ?? '-'),
    ])
    const titles = ['NODE', 'ADDRESS', 'BUCKETS', 'PID', 'STANDALONE', 'SENTINEL'].map((title) => ({title}))
    this.print(indent(renderTable(titles, rows, this.style.bold)))
    this.print(
      `\nSay hello from another terminal, in any of three languages${demo.nodes.at(-1)!.name === 'log' ? ', and watch it' : ''}:\n`,
    )
    this.print(`${indent(lines.join('\n'))}\n`)
    this.print(
      `A non-cluster client sees one Redis server with the same keys:\n\n` +
        `  redis-cli -u ${this.style.green(demoUrl(demo.nodes[0]!))} GET greeting\n`,
    )
    this.print(
      `Through ${isDetached ? 'a' : 'its'} proxy, that client does not notice when a node dies:\n\n` +
        `  ${this.style.green(proxy)}\n`,
    )
    this.print(`Search its five planets:\n\n  ${demoSearchLine(demo.nodes[0]!.standalonePort!)}\n`)
    this.print(`Watch it in a browser:\n\n  ${this.style.green(dashboard)}\n`)
    const victim = demo.nodes[2]
    if (victim && victim.name !== 'log' && replicas > 0)
      this.print(`Then kill a node, and see that nothing is lost:\n\n  kill -9 ${victim.pid}\n`)
    if (!isDetached)
      this.print(
        `Or pull the plug on all of them. They come back, and so does your data:\n\n  ${killLine(demo.nodes)}\n`,
      )
  }

  /** Waits until the nodes have ended, on a signal or by themselves. */
  async #stay(demo: Demo, isTalking: boolean): Promise<void> {
    outliveReader()
    let isStopping = false
    const stop = (): void => {
      if (!isStopping && process.stderr.isTTY) this.note('\nStopping...')
      isStopping = true
      demo.stop()
    }
    // In the console, Ctrl-C interrupts the typed command and must not stop the demo.
    process.on('SIGTERM', stop)
    if (!isTalking) process.on('SIGINT', stop)
    const exitCode = await demo.ended
    process.off('SIGINT', stop).off('SIGTERM', stop)
    process.exitCode = exitCode
    if (!isStopping) this.#tell(`That was the last node: the demo is over.${isTalking ? ' Ctrl-D leaves.' : ''}`)
    else if (exitCode === 0) this.print('Gone. Thank you for looking.')
    else this.note(`${this.errorStyle.red('kv:')} A node ended badly (exit code ${exitCode}).`)
  }
}

/** The command that kills all data nodes at once. */
function killLine(nodes: Demo['nodes']): string {
  const pids = nodes.filter(({name}) => name !== 'log').map(({pid}) => pid)
  return `kill -9 ${pids.join(' ')}`
}

function lossText(how: number | NodeJS.Signals): string {
  return how === 0
    ? 'has left the cluster'
    : typeof how === 'number'
      ? `ended with exit code ${how}`
      : `was killed (${how})`
}

function demoJson(demo: Demo, lines: readonly string[], logDir: string | undefined): object {
  const nodes = demo.nodes.map((node) => ({...node, address: formatAddress(node.address)}))
  return {nodes, url: demoUrl(demo.nodes[0]!), readyMs: demo.readyMs, try: lines, ...(logDir !== undefined && {logDir})}
}

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, '  ')
}
