/** How the byte arrays of the cluster map are laid out. Apart from cluster-map.ts, so that what it uses need not import it back. */
import type {Member, MemberInfo} from './cluster-map.ts'

/** The slot of nobody. */
export const NO_NODE = 255
export {COPIES_MAX} from '../../../constants.ts'

/** A member as it begins. */
export function newcomer(member: MemberInfo, slot: number): Member {
  return {...member, slot, isDown: false, isLeaving: false, isLogOn: false}
}
