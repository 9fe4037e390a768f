/** Values that look like those of applications, and values that no compression shrinks. */
import {seededRandom, type Random} from './random.ts'

const WORDS = 'lamp desk green order invoice river mountain kitchen garden window paper silver morning travel'.split(
  ' ',
)

const hex = (random: Random, digits: number): string =>
  Array.from({length: digits}, () => random.below(16).toString(16)).join('')
const words = (random: Random, count: number): string => Array.from({length: count}, () => random.pick(WORDS)).join(' ')

/** A session as JSON text of about 330 bytes. The same number gives the same text. */
export function sessionText(number: number): string {
  const random = seededRandom(number)
  const user = {
    id: hex(random, 32),
    email: `${words(random, 1)}@example.com`,
    name: words(random, 2),
    roles: ['member'],
  }
  const cookie = {
    originalMaxAge: 86_400_000,
    expires: 1.8e12 + random.below(1e9),
    secure: true,
    httpOnly: true,
    path: '/',
  }
  return JSON.stringify({cookie, csrf: hex(random, 24), passport: {user}, locale: 'en-US', cart: words(random, 6)})
}

/** Text of another kind, of about the same length. */
export function pageText(number: number): string {
  const random = seededRandom(number)
  const link = `<a class="navigation-link primary" href="/catalogue/products/${hex(random, 12)}" rel="noopener">`
  const head = '<section class="product-card featured" data-analytics="listing"><header><h2 itemprop="headline">'
  return `${head}${words(random, 3)}</h2></header>${link}Read more about this</a><footer aria-label="price">${random.below(999)} EUR</footer></section>`
}

/** Random bytes, as Latin-1. */
export function noise(length: number, seed = 1): string {
  const random = seededRandom(seed)
  return Buffer.from(Array.from({length}, () => random.below(256))).toString('latin1')
}
