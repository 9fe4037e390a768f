/**
 * The three tiers of tests. A tag in a file's first comment (`@module-tag ci`) or in a test's options (`{tags:
 * ['ci']}`) chooses the tier.
 *
 *   no tag    npm test
 *   ci        .ci/run; it wins over `release`, so a release file can give single tests to CI
 *   release   npm run test:release
 *   scaled    also runs in the release tier, with the large numbers of `rounds` (../scale.ts)
 *
 * KV_TESTS_TIER names the tier of a run. Without it vitest runs every test of the files that it is given.
 * KV_TESTS_GROUP narrows it to one of the groups of .ci/release.
 */
import {globSync, readFileSync} from 'node:fs'
import {REPO_ROOT} from '../paths.ts'

const GROUP = process.env['KV_TESTS_GROUP']
const COMPUTING = /^test\/(base|core|rdb|record|resp|verify\/(model|sim|workload))\//
const CHAOS = /^test\/e2e\/chaos(-resume|-attached)?\.test/
/** Clusters of real processes wait for real timeouts, and a hunt for an injected bug may try many seeds. */
const TIMEOUT_MS = GROUP === 'computing' ? 900_000 : 300_000

export const TAGS = [
  {name: 'ci', description: 'Real processes and other programs: .ci/run.', timeout: TIMEOUT_MS},
  {name: 'release', description: 'Long runs: npm run test:release.', timeout: TIMEOUT_MS},
  {name: 'scaled', description: 'Runs again in the release tier, with more rounds.', timeout: TIMEOUT_MS},
]

export const FILTERS = {unit: '!ci && !release', ci: 'ci', release: '(release && !ci) || scaled'} as const
export type Tier = keyof typeof FILTERS

export function currentTier(): Tier | null {
  const name = process.env['KV_TESTS_TIER'] ?? ''
  if (name === '') return null
  if (name in FILTERS) return name as Tier
  throw new Error(`KV_TESTS_TIER is "${name}". Use one of: ${Object.keys(FILTERS).join(', ')}.`)
}

/** The tiers in which a file has tests, judged by its text. */
export function tiersOf(path: string): Tier[] {
  const text = readFileSync(REPO_ROOT + path, 'utf8')
  const isAll = (tag: string): boolean => text.includes(`\n * @module-tag ${tag}\n`)
  const has = (tag: string): boolean => isAll(tag) || new RegExp(`tags: [^}\\n]*'${tag}'`).test(text)
  const tiers: Tier[] = []
  if (!isAll('ci') && !isAll('release')) tiers.push('unit')
  if (has('ci')) tiers.push('ci')
  if ((has('release') && !isAll('ci')) || has('scaled')) tiers.push('release')
  return tiers
}

/** The files of a tier. The tag filter alone would load every file, only to skip its tests. */
export function filesOf(tier: Tier | null): string[] {
  const groupOf = (path: string): string =>
    COMPUTING.test(path) ? 'computing' : CHAOS.test(path) ? 'chaos' : 'processes'
  const isInGroup = (path: string): boolean => !GROUP || groupOf(path) === GROUP
  const files = globSync('test/**/*.test.ts', {cwd: REPO_ROOT}).filter(isInGroup).sort()
  return tier === null ? files : files.filter((path) => tiersOf(path).includes(tier))
}
