/** How the byte arrays of the cluster map are laid out. */

/** The index of nobody. */
export const NO_NODE = 255
export {COPIES_MAX} from '../../../constants.ts'
