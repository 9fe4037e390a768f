/** The files of the project, for tests that look at all of them. */
import {execFileSync} from 'node:child_process'
import {existsSync, globSync, statSync} from 'node:fs'
import {hasProgram} from './programs.ts'
import {REPO_ROOT} from './paths.ts'

/** What the root may hold. */
export const ROOT_ENTRIES = [
  ...['.ci', 'bin', 'commands', 'src', 'test'],
  ...['LICENSE', 'README.md', 'package-lock.json', 'package.json'],
  ...['eslint.config.js', 'tsconfig.build.json', 'tsconfig.json', 'vitest.config.ts'],
  ...['.dependency-cruiser.json', '.gitignore', '.prettierignore', '.prettierrc.json'],
]

/**
 * The files that git tracks, by their paths from the root. Without git, all that are under the root's known entries.
 */
export function projectFiles(): string[] {
  const isCheckout = existsSync(`${REPO_ROOT}.git`) && hasProgram('git')
  const patterns = ROOT_ENTRIES.flatMap((entry) => [entry, `${entry}/**`])
  const paths = isCheckout ? askGit() : globSync(patterns, {cwd: REPO_ROOT, exclude: ['**/node_modules', '**/*.log']})
  return paths.filter((path) => statSync(REPO_ROOT + path, {throwIfNoEntry: false})?.isFile()).sort()
}

function askGit(): string[] {
  const options = {cwd: REPO_ROOT, encoding: 'utf8'} as const
  const listed = execFileSync('git', ['ls-files'], options)
  return listed.split('\n').filter((path) => path !== '')
}
