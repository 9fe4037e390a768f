/**
 * Counts what a master executes for other nodes' clients, so that INFO commandstats can show each command once, on its
 * client's node.
 */
import {NO_NODE} from '../../cluster/map/layout.ts'
import type {Command, ForwardedCounts} from '../command/command.ts'

/** Adds to a command's counts for the session's entry node, if it has one. */
export function countForwarded(
  command: Command,
  {entryIndex}: {readonly entryIndex: number},
  field: keyof ForwardedCounts,
  amount = 1,
): void {
  if (entryIndex === NO_NODE) return
  const byIndex = (command.forwarded ??= new Map<number, ForwardedCounts>())
  let counts = byIndex.get(entryIndex)
  if (!counts) byIndex.set(entryIndex, (counts = {calls: 0, failedCalls: 0, usec: 0}))
  counts[field] += amount
}
