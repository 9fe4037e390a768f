/**
 * The search indexes of the cluster, from each node's INFO search. A node counts the documents of its replicas too, and
 * the page shows each document once, as FT.INFO does.
 */
import {printable} from '../../base/monitoring/printable.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {placeOf} from '../cluster/databases.ts'
import type {ClusterState, MemberState} from '../../tools/cluster/cluster-state.ts'
import type {ClusterPoller} from '../top/snapshot.ts'
import type {FrameIndex} from './frame.ts'

const NAME_CHARS_MAX = 80

/** One node's line about one index. */
interface Share {
  readonly member: MemberState
  readonly fields: URLSearchParams
}

/** One row for each index. */
export async function readIndexes(poller: Pick<ClusterPoller, 'send'>, state: ClusterState): Promise<FrameIndex[]> {
  const {members} = state
  const replies = await Promise.all(members.map(({id}) => poller.send(id, ['INFO', 'search'])))
  const shares = replies.flatMap((reply, i) =>
    Array.from((replyText(reply) ?? '').matchAll(/^search_index_\d+:(\S+)/gm), ([, line]) => ({
      member: members[i]!,
      fields: new URLSearchParams(line!.replaceAll(',', '&')),
    })),
  )
  const byIndex = Map.groupBy(shares, ({fields}) => `${fields.get('db')} ${fields.get('name')}`)
  const rows = [...byIndex.values()].map((group) => rowOf(group, state))
  return rows.sort((a, b) => Number(a.db) - Number(b.db) || a.name.localeCompare(b.name, 'en'))
}

function rowOf(shares: readonly Share[], state: ClusterState): FrameIndex {
  const {fields} = shares[0]!
  const db = fields.get('db') ?? ''
  const values = (name: string, of = shares): number[] => of.map((share) => Number(share.fields.get(name)))
  const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)
  const {counted, copies} = sharesToCount(shares, db, state)
  const count = (name: string): number | null => (copies > 0 ? Math.round(sum(values(name, counted)) / copies) : null)
  return {
    name: printable(fields.get('name') ?? '', NAME_CHARS_MAX),
    db,
    documents: count('documents'),
    failures: count('failures'),
    isEstimate: !Number.isInteger(copies),
    bytes: sum(values('bytes')),
    built: Math.min(...values('built')),
    linked: Math.min(...values('linked')),
  }
}

/**
 * The shares whose documents are added up, and how many copies of a document they have on average. The master of an
 * ordinary database has each of its documents once.
 */
function sharesToCount(
  shares: readonly Share[],
  db: string,
  state: ClusterState,
): {counted: readonly Share[]; copies: number} {
  const place = db === '' ? undefined : placeOf(state, Number(db))
  if (!place || place.bucket === null)
    return {counted: shares, copies: shares.reduce((sum, {member}) => sum + member.copies, 0) / BUCKET_COUNT}
  const counted = shares.filter(({member}) => member.id === place.master)
  return {counted, copies: counted.length}
}
