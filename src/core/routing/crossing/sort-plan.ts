/**
 * SORT with keys in other buckets. What each pattern selects is fetched into a temporary hash, by element, and the
 * ordinary handler gets the name of that hash as the pattern (commands/generic/sort/pattern.ts).
 */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {arrayElements, isErrorReply} from '../../../resp/reply-elements.ts'
import {requestOfList} from '../../../resp/request.ts'
import {keyOfPattern, patternParts, patternPlaces} from '../../../protocol/sort-patterns.ts'
import {nameRefusal} from '../../execution/database/spread-buckets.ts'
import {requireWritten, runOnCopies} from './copies.ts'
import {bucketOfKey, bulkOf, keyPlacesOf, onKey, wordsOf, type Call, type Plan, type Planner} from './plan.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

const PAIRS_PER_CALL = 500

export function* sort(p: Planner, queued: QueuedCommand): Plan {
  const words = wordsOf(queued.request)
  const source = words[1]!
  const bucket = bucketOfKey(words[keyPlacesOf(queued).at(-1)!]!)
  const patterns = patternPlaces(queued.request)
  if (patterns.length > 0) {
    const [all] = yield {calls: [{...onKey('SORT_RO', source, 'BY', 'nosort'), isQuiet: true}]}
    const elements = isErrorReply(all!) ? [] : arrayElements(all!).map((one) => bulkOf(one)!)
    for (const i of patterns) words[i] = yield* fetch(p, words[i]!, elements, bucket)
  }
  const rewritten = {command: queued.command, request: requestOfList(words)}
  return yield* runOnCopies(p, rewritten, bucket, (key) => bucketOfKey(key) !== bucket, true)
}

/** Returns the name of a hash in this bucket, which has the pattern's value for each element that has one. */
function* fetch(p: Planner, pattern: Buffer, elements: readonly Buffer[], bucket: number): Plan {
  const {star, field} = patternParts(pattern)
  const wanted = (star < 0 ? [] : elements)
    .filter((element) => element.length <= KEY_BYTES_MAX)
    .map((element) => ({element, key: keyOfPattern(pattern, element)!}))
    .filter(({key}) => nameRefusal(p.engine.databases.spread, key) === null)
  const replies = yield {calls: wanted.map(({key}) => (field === null ? onKey('GET', key) : onKey('HGET', key, field)))}
  const pairs = wanted.flatMap(({element}, i) => {
    const value = bulkOf(replies[i]!)
    return value === null ? [] : [element, value]
  })
  const hash = p.temporary(bucket)
  const calls: Call[] = []
  for (let i = 0; i < pairs.length; i += 2 * PAIRS_PER_CALL)
    calls.push(onKey('HSET', hash, ...pairs.slice(i, i + 2 * PAIRS_PER_CALL)))
  requireWritten(yield {calls})
  return hash
}
