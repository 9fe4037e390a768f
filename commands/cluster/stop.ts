import {Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {readAccess, withCluster} from '../../src/cli/connection/connect.ts'
import {addressOf} from '../../src/tools/cluster/cluster-state.ts'
import {stopCluster, stopNotes} from '../../src/cli/cluster/stop.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {confirmOnTerminal} from '../../src/cli/input/confirm.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {counted} from '../../src/tools/text/units.ts'
import {EXIT} from '../../src/errors.ts'

export default class ClusterStop extends BaseCommand {
  static override summary = 'Stop all nodes, with every copy on its disk.'
  static override description = prose`
    All nodes refuse new writes, finish the ones under way, sync their journals and exit. No data moves. Start them again in any
    order, with the same flags. With one replica and three voters, the cluster survives the loss of any one disk meanwhile.

    Every node needs a data dir, and the fsync mode must be always or everysec. Otherwise the command refuses (exit
    code 6). It exits 7 if it could not see every node stop.
  `
  static override examples = ['<%= config.bin %> cluster stop --node 127.0.0.1:7379']
  static override flags = {
    ...clusterFlags,
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation on a terminal.'}),
    timeout: Flags.string({default: '10m', helpValue: 'time', description: 'How long to wait for the nodes to stop.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterStop)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    const state = await withCluster(flags, (link) => link.state())
    await confirmOnTerminal(flags.yes, `This stops ${counted(state.members.length, 'node')}, and all service.`)
    const progress = new Progress()
    const result = await stopCluster(state, readAccess(flags), timeoutMs, (running) => {
      if (running.length > 0) progress.update(() => `Still stopping: ${running.map(addressOf).join(', ')}`)
    }).finally(() => progress.done())
    const {stopped, down, unconfirmed} = result
    this.print(`Stopped ${counted(stopped.length, 'node')}. Their data is in their data dirs; start them in any order.`)
    for (const note of stopNotes(state, result)) this.note(note)
    if (unconfirmed.length > 0) process.exitCode = EXIT.partial
    return {
      stopped: stopped.map(addressOf),
      down: down.map(addressOf),
      unconfirmed: unconfirmed.map(({member}) => addressOf(member)),
    }
  }
}
