/** Keeps the features of level 10 off while the cluster may still have nodes that lack them. */
import {LEVEL_10} from '../../../base/feature-level.ts'
import {OP_PARTS, OP_PART_SET, PART_OF_SUGGESTIONS, isPartOp, OP_BLESS} from '../../../record/op.ts'
import {PART_OF_SET} from '../../storage/types/set/set-part.ts'
import {NO_EXPIRY} from '../../../record/codec.ts'
import type {CommandPort} from '../../execution/context.ts'

export function isAtLevel10({cluster}: CommandPort): boolean {
  return cluster === null || cluster.map.level >= LEVEL_10
}

/** The error for a use of the feature, or null if it is on. */
export function levelRefusal(engine: CommandPort, feature: string): string | null {
  if (isAtLevel10(engine)) return null
  return `ERR ${feature} needs feature level ${LEVEL_10}: upgrade all nodes, then run kv cluster upgrade`
}

/** Like `levelRefusal`, for a record that comes from a file or a payload. */
export function partRefusal(
  engine: CommandPort,
  {op, type, at}: {op: number; type: number; at: number},
): string | null {
  if (op === OP_PART_SET && type === PART_OF_SET && at !== NO_EXPIRY)
    return levelRefusal(engine, 'The expiry of set members')
  if (op === OP_BLESS) return levelRefusal(engine, 'BLESS')
  const isSuggestion = (isPartOp(op) || op === OP_PARTS) && type === PART_OF_SUGGESTIONS
  return isSuggestion ? levelRefusal(engine, 'A dictionary of suggestions') : null
}
