/** Prompts for the buckets and the target of `kv buckets move`, if the user left them out. */
import {shortRanges} from '../../tools/text/ranges.ts'
import {findMember} from '../../tools/cluster/cluster-state.ts'
import {requireNamedBuckets} from '../cluster/databases.ts'
import {
  askChoice,
  askText,
  askWhether,
  bucketsProblem,
  nodeChoices,
  requirePerson,
  sameCommand,
} from '../input/prompts.ts'
import {planBuckets} from './move.ts'
import {counted} from '../../tools/text/units.ts'
import {withCluster, type ConnectFlags} from '../connection/connect.ts'

export interface MoveFlags extends ConnectFlags {
  readonly to?: string | undefined
  readonly 'dry-run': boolean
}

/**
 * Returns the buckets and the target, as given or as answered. Errors: E_USAGE if one is missing and there is no
 * terminal; E_REFUSED, E_INTERRUPTED.
 */
export async function whatAndWhere(
  given: string | undefined,
  flags: MoveFlags,
  note: (line: string) => void,
): Promise<{readonly ranges: string; readonly to: string}> {
  if (given !== undefined && flags.to !== undefined) return {ranges: given, to: flags.to}
  requirePerson(
    given === undefined ? 'The list of buckets' : '--to, the node that gets them,',
    'kv buckets move 0-99 --to 127.0.0.1:7380',
  )
  const state = await withCluster(flags, (link) => link.state())
  const ranges = given ?? (await askText('Which buckets (0 to 16383, such as 0-99,200)?', '', bucketsProblem))
  const to =
    flags.to ??
    (await askChoice(
      'To which node?',
      nodeChoices(state, ({isVoterOnly}) => !isVoterOnly),
    ))
  if (!flags['dry-run']) {
    const {moving, blocked} = planBuckets(state, requireNamedBuckets(ranges, state), findMember(state, to).id)
    for (const {buckets, reason} of blocked) note(`Cannot move: ${shortRanges(buckets)}, ${reason}.`)
    await askWhether(`Move ${counted(moving.length, 'bucket')} to ${to}? Clients keep working.`)
  }
  note(sameCommand(['buckets', 'move', ranges, '--to', to]))
  return {ranges, to}
}
