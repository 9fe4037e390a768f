/** At the end of a run: which tests were left out for want of a program, and what brings them back. */
import type {Reporter, TestModule} from 'vitest/node'

/** Starts the note of every test that was left out for want of a program. */
export const NEEDS = 'needs '

/** Debian's package, where it has another name than the program. */
const PACKAGES: Readonly<Record<string, string>> = {
  head: 'coreutils',
  prlimit: 'util-linux',
  'redis-cli': 'redis-tools',
  'redis-benchmark': 'redis-tools',
}

export class LeftOut implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const missing = new Set<string>()
    let tests = 0
    for (const module of modules) {
      for (const test of module.children.allTests('skipped')) {
        const result = test.result()
        const note = result.state === 'skipped' ? result.note : undefined
        if (!note?.startsWith(NEEDS)) continue
        tests++
        for (const name of note.slice(NEEDS.length).split(', ')) missing.add(name)
      }
    }
    if (tests === 0) return
    const packages = new Set([...missing].filter((name) => name !== 'Linux').map((name) => PACKAGES[name] ?? name))
    console.log(`\n${tests} tests were left out: they need ${[...missing].sort().join(', ')}. All else was run.`)
    if (packages.size > 0)
      console.log(`To have them, too (Debian, Ubuntu): apt-get install ${[...packages].sort().join(' ')}`)
  }
}
