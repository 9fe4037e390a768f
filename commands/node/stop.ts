import {Args, Flags} from '@oclif/core'
import {formatAddress, type Address} from '../../src/base/address.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {addressOf, findMember} from '../../src/tools/cluster/cluster-state.ts'
import {readAccess, withCluster, type ConnectFlags} from '../../src/cli/connection/connect.ts'
import {requireAddress} from '../../src/tools/text/addresses.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {askChoice, askWhether, nodeChoices, requirePerson, sameCommand} from '../../src/cli/input/prompts.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {stopNode, type StopResult} from '../../src/cli/node/stop.ts'
import {counted} from '../../src/tools/text/units.ts'

const NO_RESTART = 'That was a plain stop, not a restart'
const NO_ROOM = 'The other nodes have no memory for all its copies: see `kv cluster check`.'
const NEEDED = 'Start it again soon, with the same data dir'

export default class NodeStop extends BaseCommand {
  static override summary = 'Stop a node gracefully.'
  static override description = prose`
    Asks the node to stop and waits until it has. Clients get their pending replies, and the node hands its buckets to
    the other nodes. The last node of a cluster keeps them in its data dir, and writes its savefile if it has one. The
    cores of one \`kv node start --cores\` stop together, whichever one you name.

    With --restart the node hands over only its masters. It stays a member and keeps its copies on disk, and on its return it
    gets only what has changed. The command refuses (exit code 6) if the cluster would lose its majority or a bucket's last
    copy, unless you add --yes.

    If the last node holds keys and has neither a data dir nor a savefile, stopping it loses the keys. The command then
    refuses (exit code 6) unless you add --yes.
  `
  static override examples = [
    '<%= config.bin %> node stop 127.0.0.1:7379',
    {description: 'To start it again soon:', command: '<%= config.bin %> node stop 127.0.0.1:7379 --restart'},
    {description: 'By id prefix:', command: '<%= config.bin %> node stop ab12 -n 10.0.0.7:7379'},
    {description: 'Even if its data is lost:', command: '<%= config.bin %> node stop 127.0.0.1:7379 --yes'},
  ]
  static override args = {
    node: Args.string({
      ignoreStdin: true,
      description: 'The node: host:port, id or id prefix. On a terminal, kv prompts for it if it is missing.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    restart: Flags.boolean({description: 'The node will return: keep it a member, and move no data.'}),
    yes: Flags.boolean({char: 'y', description: 'Stop it even if its data is lost, or if its restart stops service.'}),
    timeout: Flags.string({default: '60s', helpValue: 'time', description: 'How long to wait for the node to stop.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(NodeStop)
    const address = await whereIs(args.node ?? (await this.#choose(flags)), flags)
    const name = formatAddress(address)
    using progress = new Progress()
    const result = await stopNode({
      address,
      access: readAccess(flags),
      isRestart: flags.restart,
      isForced: flags.yes,
      timeoutMs: amountOf('milliseconds', 'timeout', flags.timeout),
      onWait: (left) => progress.update(() => `Stopping ${name}: ${left}`),
    })
    progress.done()
    this.print(`${name} has ${outcomeText(result)}.`)
    if (result.note !== null) this.note(`${result.outcome === 'left' ? NO_RESTART : NEEDED}: ${result.note}.`)
    if (result.lacksRoom) this.note(NO_ROOM)
    // `heirs` is the released name of the JSON field.
    const {receivers, ...rest} = result
    return {node: name, stopped: true, ...rest, heirs: receivers, saveFile: result.saveFile ?? null}
  }

  async #choose(flags: ConnectFlags & {readonly restart?: boolean}): Promise<string> {
    requirePerson('The node', 'kv node stop 127.0.0.1:7379')
    const state = await withCluster(flags, (link) => link.state())
    const node = await askChoice(
      'Which node do you want to stop?',
      nodeChoices(state, () => true),
    )
    const others = state.members.filter((member) => !member.isDown && addressOf(member) !== node).length
    const where = others === 0 ? 'It is the last one.' : `Its buckets go to the other ${counted(others, 'node')}.`
    await askWhether(`Stop ${node}? ${flags.restart ? 'It stays a member.' : where}`)
    this.note(sameCommand(['node', 'stop', node, ...(flags.restart ? ['--restart'] : [])]))
    return node
  }
}

/** An address is asked directly; an id is looked up in the cluster. */
async function whereIs(text: string, flags: ConnectFlags): Promise<Address> {
  if (text.includes(':')) return requireAddress(text)
  return withCluster(flags, async (link) => findMember(await link.state(), text))
}

function outcomeText({receivers, saveFile, outcome, note}: StopResult): string {
  if (outcome === 'away') return 'stopped for a restart; it stays a member, and its replicas serve its buckets'
  if (outcome === 'cluster') return 'stopped with the rest of its cluster; its buckets are in its data dir'
  if (outcome === 'in-place' && note !== null) return 'stopped; it stays a member, and its buckets are in its data dir'
  if (receivers > 0)
    return `left its cluster and stopped; its buckets are on ${receivers === 1 ? 'the other node' : `the ${receivers} other nodes`}`
  return saveFile === undefined ? 'stopped' : `stopped; its keys are in ${saveFile}`
}
