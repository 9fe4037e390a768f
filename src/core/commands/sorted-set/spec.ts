/** What the specs of the commands on sorted sets share. */
import {optional, specsOf} from '../shared/spec-builders.ts'

export const WITHSCORES = optional('WITHSCORES')
/** Below `level` other nodes know no records of sorted sets. */
export const SORTED_SET = {
  complexity: 'O(log(N)) for each member, where N is the number of members of the sorted set.',
  level: 5,
}
export const {keyed} = specsOf('sorted-set', SORTED_SET)
