/** The slow logs of all nodes as one list. */
import {printable} from '../../base/monitoring/printable.ts'
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {POLLER_NAME} from '../../constants.ts'
import {addressOf, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {ClusterPoller} from '../top/snapshot.ts'
import type {SlowRequest} from './frame.ts'

const ENTRIES_MAX = 20
/** The default length of a node's slow log. kv's own entries are dropped from these. */
const ENTRIES_READ = 128
const TEXT_CHARS_MAX = 200
/** The commands that only kv's proxies, nodes and tools send, and the handshake of their short connections. */
const OWN_COMMAND = /^(hello|kv[a-z]+|db(count|sizes))(\||$)/i

/** Returns the entries, newest first, or an error's text if no node provides its slow log. */
export async function readSlowLog(
  poller: ClusterPoller,
  members: readonly MemberState[],
): Promise<SlowRequest[] | string> {
  const replies = await Promise.all(members.map(({id}) => poller.send(id, ['SLOWLOG', 'GET', String(ENTRIES_READ)])))
  const refusal = replies.find(isError)
  if (refusal && !replies.some(isList)) return refusal.text
  return replies
    .flatMap((reply, i) =>
      isList(reply)
        ? reply
            .filter(isList)
            .filter(isOfUser)
            .map((entry) => requestOf(entry, members[i]!))
        : [],
    )
    .sort((a, b) => b.time - a.time)
    .slice(0, ENTRIES_MAX)
}

function isOfUser([, , , args = [], , name]: readonly Reply[]): boolean {
  return replyText(name) !== POLLER_NAME && !OWN_COMMAND.test((isList(args) && replyText(args[0])) || '')
}

function requestOf([, seconds, us, args = [], address, name]: readonly Reply[], member: MemberState): SlowRequest {
  const command = isList(args) ? args.map((arg) => replyText(arg)).join(' ') : ''
  return {
    ...{time: Number(seconds) * 1_000, us: Number(us), node: addressOf(member)},
    command: printable(command, TEXT_CHARS_MAX),
    client: printable(replyText(name) || (replyText(address) ?? ''), TEXT_CHARS_MAX),
  }
}
