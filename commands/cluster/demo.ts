import {Flags} from '@oclif/core'
import {parseAddress} from '../../src/base/address.ts'
import {startDashboard} from '../../src/cli/dashboard/dashboard.ts'
import {demoText, type DemoReport} from '../../src/cli/demo/demo-text.ts'
import {Demo, demoLines, logLine, type DemoFacts} from '../../src/cli/demo/demo.ts'
import {detachDemo} from '../../src/cli/demo/detach.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {wholeNumber} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {onStopSignals, STOP_SIGNALS} from '../../src/cli/framework/stop-signals.ts'
import {hasPerson} from '../../src/cli/input/prompts.ts'
import {outliveReader} from '../../src/cli/output/closed-pipe.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {DEFAULT_PORT, LOCAL_NODES_MAX, REDIS_PORT} from '../../src/constants.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {selfCommand} from '../../src/tools/text/shell-quote.ts'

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

    With --detach the command returns when the demo is ready, and the demo runs until kv cluster stop. For a cluster that
    keeps its data, use kv start --nodes 3.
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
    nodes: wholeNumber({default: 3, min: 1, max: LOCAL_NODES_MAX, description: 'How many nodes.'}),
    replicas: wholeNumber({default: 1, min: 0, max: 4, description: 'Replicas per bucket.'}),
    'log-node': Flags.boolean({description: 'Add a data-log node, which writes every change to files.'}),
    detach: Flags.boolean({char: 'd', description: 'Return, and leave the cluster running.'}),
  }

  /** Prints a line for the user. The console replaces this function, to print above its prompt. */
  #tell = (line: string): void => this.note(line)

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterDemo)
    if (flags.detach) return this.#detach(flags)
    outliveReader()
    const progress = new Progress()
    const starting = new AbortController()
    const demo = new Demo({
      ...{port: flags.port, nodes: flags.nodes, replicas: flags.replicas, hasLogNode: flags['log-node']},
      standalonePort: flags['standalone-port'] ?? (flags.port === undefined ? REDIS_PORT : 0),
      sentinelPort: flags['sentinel-port'] ?? (flags.port === undefined ? SENTINEL_PORT : 0),
      signal: starting.signal,
      onProgress: (text) => progress.update(() => text),
      tell: (line) => {
        progress.done()
        this.#tell(line)
      },
    })
    using whileStarting = new DisposableStack()
    whileStarting.use(onStopSignals(() => starting.abort()))
    const facts = await demo.start().finally(() => progress.done())
    whileStarting.dispose()
    await this.#play(demo, facts, flags.replicas)
    return undefined
  }

  async #detach(flags: Readonly<Record<string, unknown>> & {readonly replicas: number}): Promise<unknown> {
    const words = Object.keys(ClusterDemo.flags).flatMap((name) => {
      const value = flags[name] as number | boolean | undefined
      return typeof value === 'number' ? `--${name}=${value}` : value && name !== 'detach' ? `--${name}` : []
    })
    const report = await untilInterrupted((signal) => detachDemo<DemoReport>(words, signal))
    const end = `${selfCommand()} cluster stop --node ${report.nodes.map(({address}) => address).join()}`
    this.print(demoText(report, flags.replicas, this.style))
    this.print(`It keeps running without this terminal; its output is in ${report.logFile}. To end it:\n\n  ${end}\n`)
    return report
  }

  async #play(demo: Demo, facts: DemoFacts, replicas: number): Promise<void> {
    const isTalking = hasPerson() && process.stdout.isTTY && !this.jsonEnabled()
    let isStopping = false
    const stop = (): void => {
      isStopping = true
      demo.stop()
    }
    // In the console, Ctrl-C interrupts the typed command and must not stop the demo.
    using _signals = onStopSignals(stop, process, isTalking ? ['SIGTERM', 'SIGHUP'] : STOP_SIGNALS)
    const closing = new AbortController()
    const over = demo.ended.then(() => {
      closing.abort()
      if (isStopping) this.print('Gone. Thank you for looking.')
      else this.#tell(`That was the last node: the demo is over.${isTalking ? ' Ctrl-D leaves.' : ''}`)
    })
    const addresses = facts.nodes.map(({address}) => address)
    const flags = {node: addresses.join()}
    const {url: dashboard} = await startDashboard({flags, port: undefined, isLazy: true, signal: closing.signal})
    const lines = [...demoLines(parseAddress(addresses[0]!)!, selfCommand())]
    if (facts.logDir !== undefined) lines.push(logLine(addresses.at(-1)!, selfCommand()))
    const report: DemoReport = {...facts, try: lines, dashboard}
    if (this.jsonEnabled()) this.logJson(report)
    this.print(demoText(report, replicas, this.style))
    if (isTalking) {
      this.print('Or type here, for example `help`. Ctrl-D ends it all and leaves nothing behind.\n')
      await this.#talk(addresses).finally(stop)
    } else this.print('Ctrl-C ends it and leaves nothing behind.')
    await over
  }

  /** Runs the console on the first node. */
  async #talk(addresses: readonly string[]): Promise<void> {
    const {runConsole} = await import('../../src/repl/main.ts')
    await runConsole({
      ...{seeds: addresses.map((address) => parseAddress(address)!), access: {}, flags: {}},
      ...{commands: this.config.commands, isJson: false, isYes: false, keepsGoing: false},
      ...{style: this.style, errorStyle: this.errorStyle, isGreeting: false, onOpen: (tell) => (this.#tell = tell)},
    })
  }
}
