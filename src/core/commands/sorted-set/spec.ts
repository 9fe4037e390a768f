/** What the specs of the commands on sorted sets share. */
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag} from '../../execution/command/command.ts'

export const KEY: ArgumentSpec = {name: 'key', type: 'key'}
export const MEMBER: ArgumentSpec = {name: 'member', type: 'string'}
export const WITHSCORES: ArgumentSpec = {name: 'withscores', type: 'pure-token', token: 'WITHSCORES', optional: true}

export const READ: readonly CommandFlag[] = ['readonly', 'fast']
export const READ_SLOW: readonly CommandFlag[] = ['readonly']
export const WRITE: readonly CommandFlag[] = ['write', 'fast']
export const WRITE_GROWS: readonly CommandFlag[] = ['write', 'denyoom', 'fast']

export const BY_MEMBER = 'O(log(N)) for each member, where N is the number of members of the sorted set.'
export const RANGE_COST = 'O(log(N)+M) for M members given back of N.'

/** Below it other nodes know no records of sorted sets. */
const LEVEL = 5

interface More {
  readonly tips?: readonly string[]
  readonly complexity?: string
}

/** The spec of a command whose first argument is its key. */
export function spec(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keyFlags: readonly KeyFlag[],
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
  more: More = {},
): CommandSpec {
  const keys = {first: 1, last: 1, step: 1, flags: keyFlags}
  return {
    ...{name, arity, flags, keys, since, summary},
    group: 'sorted-set',
    ...(flags.includes('write') ? {level: LEVEL} : {}),
    args: [KEY, ...args],
    complexity: BY_MEMBER,
    ...more,
  }
}
