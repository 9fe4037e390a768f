/** The search indexes of all nodes, from INFO search. */
import {replyText} from '../../client/protocol/reply.ts'
import {printable} from '../../base/monitoring/printable.ts'
import {addressOf, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {ClusterPoller} from '../top/snapshot.ts'
import type {FrameIndex} from './frame.ts'

const NAME_CHARS_MAX = 80

/** A row for each index on each node that has some of it. An empty index has one row. */
export async function readIndexes(poller: ClusterPoller, members: readonly MemberState[]): Promise<FrameIndex[]> {
  const replies = await Promise.all(members.map(({id}) => poller.send(id, ['INFO', 'search'])))
  const rows = replies.flatMap((reply, i) =>
    Array.from((replyText(reply) ?? '').matchAll(/^search_index_\d+:(\S+)/gm), ([, line]) => rowOf(line!, members[i]!)),
  )
  return [...Map.groupBy(rows, ({db, name}) => `${db} ${name}`).values()].flatMap((copies) => {
    const used = copies.filter(({bytes, built}) => bytes > 0 || built < 1)
    return used.length > 0 ? used : {...copies[0]!, node: ''}
  })
}

function rowOf(line: string, member: MemberState): FrameIndex {
  const {
    name = '',
    db = '',
    documents,
    bytes,
    failures,
    built,
    linked,
  } = Object.fromEntries(new URLSearchParams(line.replaceAll(',', '&')))
  return {
    ...{name: printable(name, NAME_CHARS_MAX), db, node: addressOf(member)},
    ...{documents: Number(documents), bytes: Number(bytes), failures: Number(failures)},
    ...{built: Number(built), linked: Number(linked)},
  }
}
