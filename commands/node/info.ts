import {Args} from '@oclif/core'
import {formatAddress} from '../../src/base/address.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {findMember, isAlone, memberById, nodeAddress} from '../../src/tools/cluster/cluster-state.ts'
import {nodeFigures} from '../../src/cli/node/info-fields.ts'
import {factLines, nodeFacts, nodeJson} from '../../src/cli/node/node-report.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {KvError} from '../../src/errors.ts'

export default class NodeInfo extends BaseCommand {
  static override summary = 'Show the statistics of one node.'
  static override description = prose`
    Shows the node's role in the cluster and its INFO statistics. Name the node by address, id or id prefix. An address
    is contacted directly, so this works even if the rest of the cluster does not answer. The default is the node from
    --node, KV_NODE or the context.
  `
  static override examples = [
    '<%= config.bin %> node info 127.0.0.1:7379',
    {
      description: 'By id prefix, through another node:',
      command: '<%= config.bin %> node info ab12 -n 10.0.0.7:7379',
    },
  ]
  static override args = {
    node: Args.string({
      ignoreStdin: true,
      description: 'The node: host:port, id or id prefix. Default: the node that kv connects to.',
    }),
  }
  static override flags = clusterFlags

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(NodeInfo)
    const {node} = args
    const isAddress = node !== undefined && nodeAddress(node) !== undefined
    return withCluster(isAddress ? {...flags, node} : flags, async (link) => {
      const state = await link.state()
      const isAsked = isAddress || node === undefined
      const member = isAsked ? memberById(state, state.self) : findMember(state, node)
      if (!member) throw new KvError('E_NOT_FOUND', `${formatAddress(link.address)} is not a member of a cluster yet.`)
      const address = isAsked || isAlone(state) ? link.address : {host: member.host, port: member.port}
      const figures = await nodeFigures(address, link.access)
      this.print(factLines(nodeFacts(state, member, figures), this.style))
      return {...nodeJson(state, {member, figures, error: undefined}), info: Object.fromEntries(figures)}
    })
  }
}
