/** Limits that several files of this folder share. The unit comes last in each name. */

/** The checker keeps so many of the last operations of a key, for whoever looks at a finding. */
export const CHECKER_TRAIL_MAX = 20
