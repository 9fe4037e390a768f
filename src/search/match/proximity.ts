/** How near words are to each other. Each list has the ascending positions of one word in a document. */
import type {Proximity} from '../query/query.ts'

type Lists = readonly (readonly number[])[]

export function areNear(lists: Lists, {slop, isInOrder}: Proximity): boolean {
  if (lists.length < 2) return true
  const span = isInOrder ? shortestOrderedSpan(lists) : shortestSpan(lists)
  return span < Infinity && span - (lists.length - 1) <= slop
}

function shortestOrderedSpan(lists: Lists): number {
  const places = lists.map(() => 0)
  let shortest = Infinity
  for (const start of lists[0]!) {
    let last = start
    for (let i = 1; i < lists.length; i++) {
      const list = lists[i]!
      while (places[i]! < list.length && list[places[i]!]! <= last) places[i]!++
      if (places[i] === list.length) return shortest
      last = list[places[i]!]!
    }
    shortest = Math.min(shortest, last - start)
  }
  return shortest
}

function shortestSpan(lists: Lists): number {
  const places = lists.map(() => 0)
  for (let shortest = Infinity; ;) {
    let first = 0
    let high = 0
    for (let i = 0; i < lists.length; i++) {
      const position = lists[i]![places[i]!]!
      if (position < lists[first]![places[first]!]!) first = i
      high = Math.max(high, position)
    }
    shortest = Math.min(shortest, high - lists[first]![places[first]!]!)
    if (++places[first]! === lists[first]!.length) return shortest
  }
}

/** Returns the divisor of a score: the root of the sum of the squared distances between neighbouring words. */
export function distancePenalty(lists: Lists): number {
  let sum = 0
  for (let i = 1; i < lists.length; i++) sum += shortestSpan([lists[i - 1]!, lists[i]!]) ** 2
  return Math.max(1, Math.floor(Math.sqrt(sum)))
}
