/** The slow logs of all nodes as one list. */
import {printable} from '../../base/monitoring/printable.ts'
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {addressOf, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {ClusterPoller} from '../top/snapshot.ts'
import type {SlowRequest} from './frame.ts'

const ENTRIES_MAX = 20
const TEXT_CHARS_MAX = 200

/** Returns the entries, newest first, or an error's text if no node provides its slow log. */
export async function readSlowLog(
  poller: ClusterPoller,
  members: readonly MemberState[],
): Promise<SlowRequest[] | string> {
  const replies = await Promise.all(members.map(({id}) => poller.send(id, ['SLOWLOG', 'GET', String(ENTRIES_MAX)])))
  const refusal = replies.find(isError)
  if (refusal && !replies.some(isList)) return refusal.text
  return replies
    .flatMap((reply, i) => (isList(reply) ? reply.filter(isList).map((entry) => requestOf(entry, members[i]!)) : []))
    .sort((a, b) => b.time - a.time)
    .slice(0, ENTRIES_MAX)
}

function requestOf([, seconds, us, args = [], address, name]: readonly Reply[], member: MemberState): SlowRequest {
  const command = isList(args) ? args.map((arg) => replyText(arg)).join(' ') : ''
  return {
    ...{time: Number(seconds) * 1_000, us: Number(us), node: addressOf(member)},
    command: printable(command, TEXT_CHARS_MAX),
    client: printable(replyText(name) || (replyText(address) ?? ''), TEXT_CHARS_MAX),
  }
}
