/** How the byte arrays of the cluster map are laid out. */

/** The member index that stands for no node. */
export const NO_NODE = 255
export {COPIES_MAX} from '../../../constants.ts'
