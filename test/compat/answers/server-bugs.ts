/** The cases of json.jsonl.gz, counted from 0, in which kv does not follow the recorded server. */

/**
 * Deleting a member moves the object's last member into its place. These replies have the same bytes in another order.
 */
export const REORDERED: ReadonlySet<number> = new Set([63, 193, 243, 635, 951, 1167, 1243, 1429])

/** JSON.MERGE replaces a value, then looks inside the new value for its next match, and fails half done. */
export const HALF_MERGED: ReadonlySet<number> = new Set([467])
