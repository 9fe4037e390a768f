/** Tags of tests: `@module-tag slow` in the first comment of a file, or `{tags: ['slow']}` at a test. */
import {readdirSync, readFileSync} from 'node:fs'
import {join} from 'node:path'
import {REPO_ROOT} from '../paths.ts'

export const TAGS = [{name: 'slow', description: 'What `npm test` has no time for; .ci/run has (npm run test:slow).'}]

const IS_SLOW = /^ \* @module-tag slow$/m
const HAS_SLOW = /tags: \[[^\]]*'slow'/

/** What this run was told to leave out, or null. */
export function tagsFilter(args: readonly string[] = process.argv): string | null {
  const at = args.indexOf('--tags-filter')
  return at < 0 ? null : (args[at + 1] ?? null)
}

/**
 * Files without a test that the filter of this run lets through. vitest would start a process for each and load all that it imports, only to leave its tests out.
 */
export function leftOutByTag(): string[] {
  const filter = tagsFilter()
  if (filter !== 'slow' && filter !== '!slow') return []
  const files = readdirSync(join(REPO_ROOT, 'test'), {recursive: true, encoding: 'utf8'})
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => `test/${name}`)
  return files.filter((name) => {
    const text = readFileSync(join(REPO_ROOT, name), 'utf8')
    return filter === 'slow' ? !IS_SLOW.test(text) && !HAS_SLOW.test(text) : IS_SLOW.test(text)
  })
}
