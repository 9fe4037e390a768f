/** Writes a text whose matching words are known: whole or as a summary, with or without tags around those words. */
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import {checkResultBytes} from '../document/content.ts'
import {firstOf} from '../top.ts'

export interface MarkedText {
  readonly text: string
  /** Where each word begins and ends. */
  readonly starts: number[]
  readonly ends: number[]
  /** The words that match, by their place among all words. */
  readonly matches: Map<number, string>
}

export type Tags = readonly [open: string, close: string]

export interface Summary {
  readonly fragmentCount: number
  readonly fragmentWords: number
  readonly separator: string
}

/** The places of its first and last match. */
interface Fragment {
  readonly first: number
  last: number
  readonly words: Set<string>
  count: number
}

const WORD_COST = 0.1

/** Throws a SearchError if the result is too large. */
export function* writeMarked(marked: MarkedText, tags: Tags, summary: Summary | null, meter: Meter): Work<string> {
  const {text, starts, ends, matches} = marked
  let written = ''
  const add = (more: string): void => {
    checkResultBytes(written.length + more.length)
    meter.spend(WORD_COST + more.length / SCANNED_BYTES)
    written += more
  }
  const copy = (from: number, to: number): void =>
    add(summary ? text.slice(from, to).replace(/[ \t-\r]+/g, ' ') : text.slice(from, to))
  const hasFragments = summary !== null && matches.size > 0
  const leading = summary ? Math.min(starts.length, summary.fragmentCount * summary.fragmentWords) : starts.length
  for (const [first, end] of hasFragments ? yield* bestSpans(marked, summary, meter) : [[0, leading] as const]) {
    let at = first === 0 ? 0 : starts[first]!
    for (let place = first; place < end; place++) {
      if (meter.spend(WORD_COST)) yield meter.take()
      if (!matches.has(place)) continue
      copy(at, starts[place]!)
      add(tags[0] + text.slice(starts[place], (at = ends[place]!)) + tags[1])
    }
    copy(at, end === starts.length ? text.length : ends[end - 1]!)
    if (hasFragments) add(summary.separator)
  }
  return written
}

/** The fragments with the most different matches, in the order of the text, with the words around them. */
function* bestSpans(
  {starts, matches}: MarkedText,
  {fragmentCount, fragmentWords}: Summary,
  meter: Meter,
): Work<(readonly [first: number, end: number])[]> {
  const byWorth = (a: Fragment, b: Fragment): number =>
    b.words.size - a.words.size || b.count - a.count || a.first - b.first
  const worthiest = yield* firstOf(fragmentsOf(matches, fragmentWords, meter), fragmentCount, byWorth, meter)
  const best = yield* firstOf(worthiest, fragmentCount, (a, b) => a.first - b.first, meter)
  let end = 0
  return best.map(({first, last}, i) => {
    const context = Math.max(1, Math.floor((fragmentWords - (last - first)) / 2))
    const from = Math.max(end, first - context)
    end = Math.min(last + 1 + context, best[i + 1]?.first ?? starts.length)
    return [from, end]
  })
}

function* fragmentsOf(matches: MarkedText['matches'], wordsMax: number, meter: Meter): Generator<Fragment> {
  let fragment: Fragment | undefined
  for (const [place, word] of matches) {
    if (fragment && place - fragment.first >= wordsMax) {
      yield fragment
      fragment = undefined
    }
    fragment ??= {first: place, last: place, words: new Set(), count: 0}
    fragment.last = place
    fragment.words.add(word)
    fragment.count++
    meter.spend(WORD_COST)
  }
  if (fragment) yield fragment
}
