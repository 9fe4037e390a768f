/** The memory, requests and evictions of each database, added up from every node's INFO databases. */
import {replyText, type Reply} from '../../client/protocol/reply.ts'
import {askMember} from '../../tools/cluster/target-room.ts'
import {formatBytes} from '../../tools/text/units.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {ClusterState} from '../../tools/cluster/cluster-state.ts'

export interface DatabaseUse {
  /** The memory of one copy, on the nodes that have answered. */
  readonly bytes: number
  /** The database's lists and streams. */
  readonly queues: number
  /** Since each node started. */
  readonly requests: number
  readonly evictions: number
  /** 0: none. */
  readonly maxBytes: number
  readonly policy: string
  readonly hasOwnPolicy: boolean
}

/** By database. One that no node has used is missing. */
export function addUpDatabases(replies: readonly (Reply | undefined)[]): Map<number, DatabaseUse> {
  const uses = new Map<number, DatabaseUse>()
  for (const reply of replies) {
    for (const [, db, line] of (replyText(reply) ?? '').matchAll(/^kv_db(\d+):(\S+)/gm)) {
      const fields = new URLSearchParams(line!.replaceAll(',', '&'))
      const sum = (name: 'bytes' | 'queues' | 'requests' | 'evictions'): number =>
        Number(fields.get(name)) + (uses.get(Number(db))?.[name] ?? 0)
      uses.set(Number(db), {
        ...{bytes: sum('bytes'), queues: sum('queues'), requests: sum('requests'), evictions: sum('evictions')},
        maxBytes: Number(fields.get('max_bytes')),
        policy: fields.get('policy') ?? '',
        hasOwnPolicy: fields.get('own_policy') === '1',
      })
    }
  }
  return uses
}

export async function readDatabaseUse(state: ClusterState, link: ClusterLink): Promise<Map<number, DatabaseUse>> {
  const members = state.members.filter(({isDown, isVoterOnly}) => !isDown && !isVoterOnly)
  const replies = await Promise.all(members.map((member) => askMember(state, member, link, [['INFO', 'databases']])))
  return addUpDatabases(replies.flat())
}

/** A sentence about the lists and streams that the cluster's `allkeys` policy may evict. None if there are none. */
export function queuesAtRisk(uses: ReadonlyMap<number, DatabaseUse>): string[] {
  const names = [...uses]
    .filter(([, {queues, policy, hasOwnPolicy}]) => queues > 0 && !hasOwnPolicy && policy.startsWith('allkeys'))
    .map(([db]) => db)
    .sort((a, b) => a - b)
  if (names.length === 0) return []
  const which = names.map((db) => `db${db}`).join(', ')
  return [
    `This policy may evict the lists and streams of ${which}, such as queues of jobs. To keep them: kv database set ${names[0]} --policy noeviction`,
  ]
}

export function limitText(maxBytes: number): string {
  return maxBytes === 0 ? 'none' : formatBytes(maxBytes)
}
