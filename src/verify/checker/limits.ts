/** Limits that several files of this folder share. The unit comes last in each name. */

/** The checker keeps this many of a key's latest operations, to show with a finding. */
export const CHECKER_TRAIL_MAX = 20
