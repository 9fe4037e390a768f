/**
 * XREAD and XREADGROUP: the positions of their keys and timeout, and the meaning of `$`.
 *
 * `$` is the last id at the moment when a node gets the request. If it were sent again after a move or failover, it
 * would skip the entries added in between. So the client asks for the last id once, and waits for entries after it.
 */

export interface StreamPlaces {
  /** The indexes of the keys. The same number of ids follows them. */
  readonly keys: readonly number[]
  /** The index of BLOCK's milliseconds; 0 if the request does not block. */
  readonly blockAt: number
}

/** How many arguments follow each option. */
const OPTION_ARGUMENTS: Readonly<Record<string, number>> = {GROUP: 2, COUNT: 1, BLOCK: 1, CLAIM: 1}

/**
 * `at` returns the argument at an index. A malformed request, which the node will reject, has no keys and no timeout.
 */
export function streamPlaces(argc: number, at: (place: number) => string): StreamPlaces {
  let blockAt = 0
  for (let i = 1; i < argc; i++) {
    const word = at(i).toUpperCase()
    if (word === 'STREAMS') {
      const length = (argc - i - 1) / 2
      if (!Number.isInteger(length) || length === 0) break
      return {keys: Array.from({length}, (_, k) => i + 1 + k), blockAt}
    }
    if (word === 'BLOCK') blockAt = i + 1
    i += OPTION_ARGUMENTS[word] ?? 0
  }
  return {keys: [], blockAt: 0}
}
