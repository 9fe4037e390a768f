/** Parts that the specs of the sorted set commands share. */
import {optional, specsOf} from '../shared/spec-builders.ts'

export const WITHSCORES = optional('WITHSCORES')
export const SORTED_SET = {
  complexity: 'O(log(N)) for each member, where N is the number of members of the sorted set.',
}
export const {keyed} = specsOf('sorted-set', SORTED_SET)
