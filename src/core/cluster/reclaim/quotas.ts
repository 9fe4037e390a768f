/**
 * Divides a round of eviction among nodes as if one server held all their keys. It samples the ranks of their offers,
 * each offer as often as its share of the keys, and the node with the coldest key of a sample wins that draw. So the
 * colder side evicts more, and where keys rank alike, as under the random policies, each side evicts in proportion to
 * its keys.
 */
import type {Prng} from '../../../base/prng.ts'
import type {Offer, Quota} from './eviction-messages.ts'

const DRAWS_MAX = 64
const RANKS_PER_DRAW = 16
/** The samples that a node may take for each draw that it wins. This limits a whole round to a few ms. */
const SAMPLES_PER_WIN = 16

export const NO_QUOTA: Quota = {samples: 0, bytes: 0, rank: 0}

/** Returns a quota for each offer, so that about `keys` keys are evicted to free `bytes`. No offer may be empty. */
export function divide(offers: readonly Offer[], bytes: number, keys: number, random: Prng): Quota[] {
  const draws = Math.min(Math.ceil(keys), DRAWS_MAX)
  // Ranks of different policies cannot be compared, so then only the number of keys counts.
  const isRanked = offers.every(({order}) => order === offers[0]!.order)
  const keyCount = offers.reduce((sum, offer) => sum + offer.keyCount, 0)
  const wins = offers.map((): number[] => [])
  for (let draw = 0; draw < draws; draw++) {
    let winner = -1
    let highest = Number.NEGATIVE_INFINITY
    for (let i = 0; i < RANKS_PER_DRAW; i++) {
      const index = offerAt(offers, (random.next32() / 2 ** 32) * keyCount)
      const {ranks} = offers[index]!
      const rank = isRanked ? ranks[random.below(ranks.length)]! : Number.NEGATIVE_INFINITY
      if (winner >= 0 && rank <= highest) continue
      winner = index
      highest = rank
    }
    wins[winner]!.push(highest)
  }
  return wins.map((ranks) =>
    ranks.length === 0
      ? NO_QUOTA
      : {samples: ranks.length * SAMPLES_PER_WIN, bytes: (bytes * ranks.length) / draws, rank: Math.min(...ranks)},
  )
}

/** Returns the index of the offer that contains key number `key`, counting through all offers in order. */
function offerAt(offers: readonly Offer[], key: number): number {
  let index = 0
  for (let left = key; index < offers.length - 1 && left >= offers[index]!.keyCount; index++)
    left -= offers[index]!.keyCount
  return index
}
