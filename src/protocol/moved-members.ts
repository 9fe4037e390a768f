/** The arguments of ZMOVEMEMBER, for its handler and for a request whose keys are in two buckets. */

export interface MovedMembers {
  /** The indexes of the members, each member once. */
  readonly places: readonly number[]
  /** Whether a member must be in the destination (XX), or must not (NX). Null: either. */
  readonly mustExist: boolean | null
}

/** Returns an error if they are wrong. */
export function readMovedMembers(words: readonly Buffer[]): MovedMembers | string {
  const argc = words.length
  const text = (i: number): string => words[i]!.toString('latin1')
  const conditions = new Set<string>()
  let places: Map<string, number> | null = null
  for (let i = 3; i < argc; i++) {
    const word = words[i]!.length > 'MEMBERS'.length ? '' : text(i).toUpperCase()
    if ((word === 'NX' || word === 'XX') && conditions.size < conditions.add(word).size) continue
    if (word !== 'MEMBERS' || places !== null || ++i === argc) return 'ERR syntax error'
    if (!/^[1-9]\d{0,17}$/.test(text(i))) return 'ERR Number of members must be a positive integer'
    const last = i + Number(text(i))
    if (last >= argc) return 'ERR The `num-members` parameter must match the number of arguments'
    for (places = new Map(); i < last;) places.getOrInsert(text(++i), i)
  }
  if (places === null) return 'ERR Mandatory argument MEMBERS is missing'
  if (conditions.size > 1) return 'ERR XX and NX options at the same time are not compatible'
  return {places: [...places.values()], mustExist: conditions.size === 0 ? null : conditions.has('XX')}
}
