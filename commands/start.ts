import {StartSources, unrelated} from '../src/cli/config/start-sources.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {startFlags} from '../src/cli/node/start-flags.ts'
import {outliveReader} from '../src/cli/output/closed-pipe.ts'
import {serverBanner} from '../src/cli/start/server-banner.ts'
import {serverFlags} from '../src/cli/start/server-flags.ts'
import {makeLogger} from '../src/node/logger.ts'
import type {ServerEvent} from '../src/cli/start/run-server.ts'

export default class Start extends BaseCommand {
  static override summary = 'Start kv on this machine, as one Redis server.'
  static override description = prose`
    It runs in the foreground, serves applications at 127.0.0.1:6379, and keeps its data in ./kv-data. Ctrl-C stops it,
    and the same line brings everything back. The other kv commands find it without flags.

    With --nodes it runs a cluster: the nodes, a proxy that hides the death of any of them, and a data log with which
    you can undo a flush. Database 0 is spread over all nodes. A process that dies is started again. A larger --nodes
    grows the cluster.

    Each flag is also an environment variable (--max-memory is KV_MAX_MEMORY) and a directive of the --config file. With
    --json it prints the events started, restarted, stopping and stopped to stdout, one on each line. For TLS, Sentinel
    or several machines, use kv node start.
  `
  static override usage = 'start [FLAGS]'
  static override examples = [
    '<%= config.bin %> start',
    {description: 'A cluster that survives the death of any node:', command: '<%= config.bin %> start --nodes 3'},
    {
      description: 'For a test suite, which reads the URL from the first line:',
      command: '<%= config.bin %> start --temporary --port 0 --json',
    },
    {
      description: 'For other machines too:',
      command: '<%= config.bin %> start --host 0.0.0.0 --password-file password',
    },
    {description: 'In place of a Redis server:', command: '<%= config.bin %> start --config redis.conf'},
  ]
  static override flags = serverFlags

  async run(): Promise<undefined> {
    const typed = await this.parse({flags: unrelated(serverFlags), enableJsonFlag: true})
    const names = new Set(typed.raw.flatMap((token) => (token.type === 'flag' ? [token.flag] : [])))
    const all = await StartSources.read({...startFlags, ...serverFlags}, names, typed.flags.config, process.env)
    const sources = all.forServer(serverFlags)
    try {
      const {flags} = await this.parse(Start, [...sources.argv, ...this.argv])
      const isJson = this.jsonEnabled()
      outliveReader()
      const {runServer} = await import('../src/cli/start/run-server.ts')
      const tell = (event: ServerEvent): void => this.#tell(event, flags.temporary)
      const exit = await runServer({flags, sources, isJson, tell, log: await makeLogger(flags['log-level'], isJson)})
      tell({event: 'stopped', ...exit})
      process.exitCode = exit.exitCode
      return undefined
    } catch (error) {
      throw sources.explain(error, this.id)
    }
  }

  #tell(event: ServerEvent, isTemporary: boolean): void {
    if (this.jsonEnabled()) return this.emitJson(event)
    if (event.event === 'started') this.print(serverBanner(event, isTemporary, this.style))
    if (event.event === 'restarted') this.note(`Running again: ${event.name}, pid ${event.pid}.`)
    if (event.event !== 'stopped') return
    if (event.exitCode !== 0) this.note(`${this.errorStyle.red('kv:')} Stopped with a problem: ${event.reason}.`)
    else this.print(isTemporary ? 'Stopped, and deleted the data.' : 'Stopped. See you soon.')
  }
}
