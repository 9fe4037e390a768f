/** Finds the nodes that refuse writes now. Each node reports that itself. */
import {memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import type {Problem} from './problem.ts'

/** For each reason that a node reports: the error that clients get and why, and the first step of the fix. */
const REASONS: Readonly<Record<string, (node: string) => readonly [text: string, command: string]>> = {
  memory: (node) => [
    'with OOM: it is at its memory limit and can evict nothing. Delete keys, add a node, or raise the limit.',
    `kv config set maxmemory SIZE --node ${node}`,
  ],
  'min-replicas': (node) => [
    'with NOREPLICAS: some of its buckets have fewer replicas than --min-replicas requires. Start the missing nodes, or lower the setting.',
    `kv cluster status --node ${node}`,
  ],
  disk: (node) => ['with MISCONF: it cannot write them to its disk.', `kv node info ${node}`],
}

export function writeProblems(member: MemberState, {refusedWrites = []}: ClusterState): Problem[] {
  const node = shellAddress(member)
  return refusedWrites.map((reason) => {
    const [why, command] = REASONS[reason]?.(node) ?? [`(${reason}).`, `kv node info ${node}`]
    return {kind: 'writes-refused', severity: 'outage', text: `${memberName(member)} refuses writes ${why}`, command}
  })
}
