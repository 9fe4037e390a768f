/**
 * The notation of the growth benchmark's cases: a line of words stands for requests of a size `n`.
 *
 *   N, HALF        n and n / 2
 *   [f# v#]        these words, repeated with # = 1, 2, ...; K is the number of repetitions
 *   # elsewhere    the request is repeated with # = 1, 2, ...
 *   @              like #, but in a scattered order
 *   LON LAT        a position that depends on #
 *   a | b          two requests
 *   a·b            one argument that contains a space
 *   $.a‹#›         an argument that contains square brackets
 */
export type Words = readonly string[]

export interface Suite {
  readonly name: string
  /** Builds the data. Brackets stand for n repetitions here, sent in several requests. */
  readonly data: readonly string[]
  /**
   * Small requests, each sent for up to 1,000 different elements. They share the data, so a line must leave most of it
   * alone.
   */
  readonly each?: readonly string[]
  /**
   * Requests that are sent once. Brackets stand for n arguments in all. The data is built again after a line that may
   * change it.
   */
  readonly once?: readonly string[]
  /** Divides n: kv limits the number, or Valkey's own cost is quadratic. */
  readonly divisor?: number
  /** Uses kv's cluster port instead of its standalone port. */
  readonly isClusterPort?: boolean
}

const BRACKETS = /(\[[^\]]*\])/
/** ACL categories, the fields of an index and the first line of a library keep their signs. */
const LITERAL = /^([+-]@|#!|@[a-z])/
const REPETITIONS_PER_REQUEST = 1000
/** A prime, so that its multiples reach every number below a size. */
const SCATTER = 7919

function numbered(word: string, i: number, n: number): string {
  if (LITERAL.test(word)) return word
  if (word === 'LON') return String((i % 1000) / 100)
  if (word === 'LAT') return String(Math.floor(i / 1000) / 100)
  return word.replace('#', String(i)).replace('@', () => String(((i * SCATTER) % n) + 1))
}

function wordsOf(text: string): string[] {
  return text.split(' ').filter(Boolean)
}

/** The request with its brackets repeated `count` times; # begins at `first`. */
function request(text: string, n: number, first: number, count: number): Words {
  const sizes: Record<string, number> = {N: n, HALF: n >> 1, K: count}
  const words: string[] = []
  for (const part of text.split(BRACKETS)) {
    const isRepeated = part.startsWith('[')
    const own = wordsOf(isRepeated ? part.slice(1, -1) : part).map((word) =>
      String(sizes[word] ?? word.replaceAll('·', ' ').replaceAll('‹', '[').replaceAll('›', ']')),
    )
    for (let i = first; i < first + (isRepeated ? count : 1); i++)
      for (const word of own) words.push(numbered(word, i, n))
  }
  return words
}

function* unbracketed(text: string, n: number): Generator<Words> {
  const count = wordsOf(text).some((word) => /[#@]/.test(word) && !LITERAL.test(word)) ? n : 1
  for (let i = 1; i <= count; i++) yield request(text, n, i, 1)
}

export function* dataRequests(line: string, n: number): Generator<Words> {
  if (!BRACKETS.test(line)) {
    yield* unbracketed(line, n)
    return
  }
  for (let first = 1; first <= n; first += REPETITIONS_PER_REQUEST)
    yield request(line, n, first, Math.min(REPETITIONS_PER_REQUEST, n - first + 1))
}

export function* onceRequests(line: string, n: number): Generator<Words> {
  for (const text of line.split(' | ')) {
    const repeated = text.split(BRACKETS).flatMap((part) => (part.startsWith('[') ? wordsOf(part) : []))
    if (repeated.length === 0) yield* unbracketed(text, n)
    else yield request(text, n, 1, Math.floor(n / repeated.length))
  }
}

/** `place`: of the line in its suite, so that lines use different elements. */
export function* eachRequests(line: string, n: number, times: number, place: number): Generator<Words> {
  const stride = Math.floor(n / times)
  for (let i = 0; i < times; i++)
    for (const text of line.split(' | ')) yield request(text, n, i * stride + (place % stride) + 1, 1)
}

/** The first two words of each request of the line: enough to name its command. */
export function headsOf(line: string): Words[] {
  return line.split(' | ').map((text) => wordsOf(text).slice(0, 2))
}
