import {Args} from '@oclif/core'
import {formatAddress} from '../../src/base/address.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/cluster-link.ts'
import {findMember, isAlone, memberById, nodeAddress} from '../../src/cli/cluster/cluster-state.ts'
import {nodeFigures} from '../../src/cli/node/info-fields.ts'
import {factLines, nodeFacts, nodeJson} from '../../src/cli/node/node-report.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {KvError} from '../../src/errors.ts'

export default class NodeInfo extends BaseCommand {
  static override summary = 'Show the figures of one node.'
  static override description = prose`
    Its part in the cluster and what it says of itself in INFO. The node is named by its address, its id, or the
    beginning of its id; an address is asked directly, also if the rest of the cluster does not answer. Without a name it
    is the node that every command asks: --node, KV_NODE or that of the context.
  `
  static override examples = [
    '<%= config.bin %> node info 127.0.0.1:7379',
    {
      description: 'By the beginning of its id, through another node:',
      command: '<%= config.bin %> node info ab12 -n 10.0.0.7:7379',
    },
  ]
  static override args = {
    node: Args.string({
      ignoreStdin: true,
      description: 'The node: host:port, id, or the beginning of an id; without it the one that is asked.',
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
