/** Finds the nodes on which searches wait or fail, because an index is not built. */
import {printable} from '../../base/monitoring/printable.ts'
import {memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import type {Problem} from './problem.ts'

/** Returns at most one problem for the node. An index that does not fit comes first. */
export function indexProblems(member: MemberState, {unbuiltIndexes = []}: ClusterState): Problem[] {
  const index = unbuiltIndexes.find(({lacksRoom}) => lacksRoom) ?? unbuiltIndexes[0]
  if (index === undefined) return []
  const [name, node] = [printable(index.name), shellAddress(member)]
  if (index.lacksRoom) {
    const text = `${memberName(member)} has no memory for the search index ${name}, so its searches get OOM. Raise the limit, or drop the index with FT.DROPINDEX.`
    return [{kind: 'index-too-large', severity: 'outage', text, command: `kv config set maxmemory SIZE --node ${node}`}]
  }
  const text = `${memberName(member)} is building the search index ${name}, and is ${Math.floor(100 * index.progress)} % done. Searches on that node wait.`
  return [{kind: 'index-building', severity: 'risk', text, command: `kv cluster check --wait --node ${node}`}]
}
