/** Which data logs could undo a flush. The masters know that, each for its own buckets. */
import type {Cluster} from '../../cluster/cluster.ts'

/** The members whose data logs have all of these buckets of this master. */
export function logsOf({cluster}: {readonly cluster: Cluster | null}, buckets: readonly number[]): number[] {
  return cluster?.master.logs.following(buckets) ?? []
}

/** True if one data log is in the answers of all masters. */
export function hasCommonLog(answers: readonly (readonly number[])[]): boolean {
  return answers[0]?.some((log) => answers.every((logs) => logs.includes(log))) ?? false
}
