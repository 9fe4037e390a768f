import {Args, Flags} from '@oclif/core'
import {formatAddress} from '../../src/base/address.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {readAccess} from '../../src/cli/connection/connect.ts'
import {requireAddress} from '../../src/tools/text/addresses.ts'
import {amountOf, accessFlags} from '../../src/cli/framework/flags.ts'
import {addressProblem, askText, requirePerson, sameCommand} from '../../src/cli/input/prompts.ts'
import {joinCluster, joinedText} from '../../src/cli/cluster/join.ts'
import {prose} from '../../src/cli/framework/help-text.ts'

export default class ClusterJoin extends BaseCommand {
  static override summary = 'Add a running node to a cluster.'
  static override description = prose`
    The node must be alone and empty, because its keys would have no place in the cluster's buckets. Name the cluster
    by any of its nodes. All members learn of the new node and give it its share of the buckets.

    A node started with kv node start --join joins by itself.
  `
  static override examples = ['<%= config.bin %> cluster join 127.0.0.1:7382 --to 127.0.0.1:7379']
  static override args = {
    address: Args.string({
      ignoreStdin: true,
      description: 'The node to add, as host:port. On a terminal, kv prompts for it.',
    }),
  }
  static override flags = {
    to: Flags.string({
      helpValue: 'host:port',
      description: 'Any node of the cluster. Required; on a terminal, kv prompts for it.',
    }),
    timeout: Flags.string({default: '30s', helpValue: 'time', description: 'How long to wait until it is a member.'}),
    ...accessFlags,
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(ClusterJoin)
    const isWhole = args.address !== undefined && flags.to !== undefined
    const [node, cluster] = [args.address ?? (await askNode()), flags.to ?? (await askCluster())]
    if (!isWhole) this.note(sameCommand(['cluster', 'join', node, '--to', cluster]))
    const address = requireAddress(node)
    const result = await joinCluster({
      address,
      to: requireAddress(cluster),
      access: readAccess(flags),
      timeoutMs: amountOf('milliseconds', 'timeout', flags.timeout),
    })
    this.print(joinedText(result, {address}))
    return {node: formatAddress(address), ...result}
  }
}

const EXAMPLE = 'kv cluster join 127.0.0.1:7382 --to 127.0.0.1:7379'

async function askNode(): Promise<string> {
  requirePerson('The node to add', EXAMPLE)
  return askText('Which node do you want to add (host:port)? It must be running, alone and empty:', '', addressProblem)
}

async function askCluster(): Promise<string> {
  requirePerson('--to, any node of the cluster,', EXAMPLE)
  return askText('Any node of the cluster (host:port):', process.env['KV_NODE'] ?? '', addressProblem)
}
