/** Parts that the specs of the sorted set commands share. */
import {optional, specsOf} from '../shared/spec-builders.ts'

export const WITHSCORES = optional('WITHSCORES')
/** Below `level`, other nodes cannot read the records of sorted sets. */
export const SORTED_SET = {
  complexity: 'O(log(N)) for each member, where N is the number of members of the sorted set.',
  level: 5,
}
export const {keyed} = specsOf('sorted-set', SORTED_SET)
