import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../src/cli/connection/connect.ts'
import {DASHBOARD_PORT, startDashboard} from '../src/cli/dashboard/dashboard.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {wholeNumber} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {outliveReader} from '../src/cli/output/closed-pipe.ts'

export default class Dashboard extends BaseCommand {
  static override summary = 'Serve a live page about the cluster, for a browser on this machine.'
  static override description = prose`
    The page shows the verdict of kv cluster check, the buckets by master, nodes and databases, charts of requests, latency
    and memory, events, moves, the slow log, the last backup and, on request, what kv keys shows. It changes nothing, and needs no internet.

    The command listens on 127.0.0.1, and reaches the cluster as all other commands do. The address that it
    prints has a random token, without which the page cannot be read. From another machine, use an SSH tunnel. Ctrl-C ends it.
  `
  static override examples = [
    '<%= config.bin %> dashboard',
    {description: 'Of another cluster:', command: '<%= config.bin %> dashboard --context prod --port 8080'},
  ]
  static override flags = {
    ...clusterFlags,
    port: wholeNumber({
      min: 0,
      max: 65_535,
      description: `Port of the page. Default: ${DASHBOARD_PORT}, or a free one if that is taken.`,
    }),
  }

  async run(): Promise<void> {
    const {flags} = await this.parse(Dashboard)
    // A wrong address or password ends the command. A cluster that goes down later is shown on the page.
    await withCluster(flags, (link) => link.state())
    outliveReader()
    await untilInterrupted(async (signal) => {
      const {url, ended} = await startDashboard({flags, port: flags.port, signal})
      if (this.jsonEnabled()) this.emitJson({url})
      this.print(`The dashboard is at ${this.style.green(url)}\nCtrl-C ends it.`)
      await ended
    })
  }
}
