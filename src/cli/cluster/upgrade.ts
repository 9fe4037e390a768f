/**
 * Shows the cluster's feature level and the level that each node supports, and raises it. The level never rises
 * automatically, because that prevents a downgrade (base/feature-level.ts).
 */
import {FEATURE_LEVEL, LEVEL_FIRST, LEVEL_OLDEST, levelOf} from '../../base/feature-level.ts'
import {KvError} from '../../errors.ts'
import {memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {untilState} from '../../tools/cluster/wait.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

export interface Levels {
  /** The level that the cluster has agreed on. */
  readonly now: number
  /** The highest level that any member supports. */
  readonly newest: number
  /** The members that keep the cluster from rising to `newest`. */
  readonly late: readonly MemberState[]
}

export function levelsOf({level = LEVEL_FIRST, members}: ClusterState): Levels {
  const reach = (member: MemberState): number => levelOf(member.incarnation)
  const newest = Math.max(level, ...members.map(reach))
  // After an offline upgrade, a member that has not returned yet is listed with its old version.
  return {now: level, newest, late: newest > level ? members.filter((member) => reach(member) < newest) : []}
}

/** The member's version, for display. Nodes of the first feature level do not report theirs. */
export function versionOf({version}: MemberState): string {
  return version === undefined ? 'before 0.2' : version.replace(/[^\x21-\x7e]/g, '?').slice(0, 20)
}

/** Errors: E_LEVEL, if no node of this version can enter a cluster at this level. */
export function requireRolling(now: number): void {
  if (now >= LEVEL_OLDEST) return
  throw new KvError(
    'E_LEVEL',
    `The cluster is at feature level ${now}, and a rolling upgrade to this kv needs level ${LEVEL_OLDEST}.`,
    'Stop all nodes with the old version, and start them with this one on the same data dirs.',
  )
}

/** Errors: E_LEVEL, which names the members that hold the level back, or the offline upgrade. */
export function requireLevel({now, newest, late}: Levels): void {
  // Nodes that all run 0.9 can still raise a lower level.
  requireRolling(late.length === 0 ? newest : now)
  if (late.length === 0) return
  const names = late.map(lateName)
  const hint = late.every(({isDown}) => isDown)
    ? 'Start them with the new version; `kv node remove` removes one that will not come back.'
    : 'Install the new version there, and run `kv cluster restart`.'
  throw new KvError('E_LEVEL', `Feature level ${newest} needs a newer kv on: ${names.join('; ')}.`, hint)
}

/**
 * Describes an unfinished upgrade and its next step, or returns null. This is a note and not a problem, because a
 * cluster of two versions is healthy.
 */
export function levelNote(state: ClusterState): string | null {
  const {now, newest, late} = levelsOf(state)
  if (newest === now) return null
  if (late.length === 0)
    return `Every node supports feature level ${newest}, the cluster is at ${now}: \`kv cluster upgrade\` enables the new features.`
  return `Feature level ${newest} waits for a newer kv on ${late.map(lateName).join('; ')}.`
}

/** Explains that the level cannot rise. If this kv is newer than all nodes, their restart is still missing. */
export function alreadyText(level: number): string {
  const text = `The cluster is at feature level ${level} already, the highest that its nodes support.`
  if (level >= FEATURE_LEVEL) return text
  return (
    `${text}\nThis kv supports feature level ${FEATURE_LEVEL}, but no node runs it yet. ` +
    'Install it on every machine, run `kv cluster restart`, and then run this command again.'
  )
}

function lateName(member: MemberState): string {
  return `${memberName(member)}, kv ${versionOf(member)}${member.isDown ? ', down' : ''}`
}

export interface RaiseOptions {
  readonly link: ClusterLink
  readonly level: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/**
 * Resolves when the cluster has agreed. Errors: E_LEVEL if a node that does not support the level has joined meanwhile,
 * E_TIMEOUT, E_INTERRUPTED, E_REPLY.
 */
export function raiseLevel({link, level, timeoutMs, signal}: RaiseOptions): Promise<ClusterState> {
  const standing = (): {text: string; hint: string} => ({
    text: `The cluster has not agreed on feature level ${level}.`,
    hint: 'Check with `kv cluster check`, then run this again.',
  })
  return untilState(link, {timeoutMs, signal, standing}, async (state) => {
    const levels = levelsOf(state)
    if (levels.now >= level) return state
    requireLevel(levels)
    await link.change({type: 'level', level})
    return undefined
  })
}
