/** The house rules that no compiler knows: what may stand where, how long, and that the README tells the truth. */
import {dirname} from 'node:path'
import {readFileSync} from 'node:fs'
import {describe, expect, test} from 'vitest'
import {REPO_ROOT} from './support/paths.ts'
import {projectFiles, ROOT_ENTRIES} from './support/project-files.ts'
import {tiersOf} from './support/runner/tiers.ts'

const LINES_MAX = 400
/** Comments of the source do not count, so that a file is never split to make room for an explanation. */
const SOURCE_LINES_MAX = 375
const FOLDER_FILES_MAX = 25
/** Longer files, each with the reason why it is one idea. */
const LONG_FILES: Readonly<Record<string, string>> = {
  'src/core/cluster/map/cluster-map.ts': 'every entry of the agreed log and its condition',
  'src/node/clients/connection.ts':
    'one state machine on the hot path: a session is served, waits, is answered and ends',
  'src/core/engine.ts': 'joins all parts of the engine: the only file that knows all',
  'src/core/cluster/replication/master.ts': 'the life of a bucket at its master, one transition after the other',
  'src/core/cluster/cluster.ts': 'joins all parts of the cluster core, as engine.ts does for the engine',
  'src/core/routing/entry/forwarder.ts':
    "chooses among a session's four routes, and keeps its requests in order across them",
  'src/core/storage/keyspace/dict.ts': 'one table with linear hashing: find, grow, shrink and scan share its layout',
  'src/core/storage/types/hash/hash-store.ts': 'both encodings of a map behind one set of operations',
  'src/core/storage/keyspace/memory.ts': 'the allocator: pages, size classes and extents refer to each other',
  'test/core/cluster/map/cluster-map.test.ts': 'every entry of the agreed log, when it holds and when it is void',
  'test/node/clients/clients.test.ts': 'everything that a client can do to a node, against one live node',
}

const FILES = projectFiles()
const CODE = FILES.filter((path) => /^(src|commands|bin|test)\/.*\.(ts|js)$/.test(path))
const TESTS = CODE.filter((path) => path.endsWith('.test.ts'))
const README = read('README.md')

function read(path: string): string {
  return readFileSync(REPO_ROOT + path, 'utf8')
}

/** `path:line` of every line of these files that matches. */
function linesMatching(paths: readonly string[], pattern: RegExp): string[] {
  return paths.flatMap((path) =>
    read(path)
      .split('\n')
      .flatMap((line, index) => (pattern.test(line) ? [`${path}:${index + 1}`] : [])),
  )
}

describe('files', () => {
  test('there is something to look at', () => {
    expect(CODE.length).toBeGreaterThan(50)
  })

  test('the root holds only what must be there', () => {
    const entries = [...new Set(FILES.map((path) => path.split('/')[0]!))]
    expect(entries.filter((entry) => !ROOT_ENTRIES.includes(entry))).toEqual([])
  })

  test('no file is too long without a reason', () => {
    const long = CODE.filter((path) => {
      const lines = read(path).trimEnd().split('\n')
      if (!path.startsWith('src/')) return lines.length > LINES_MAX
      return lines.filter((line) => !/^\s*(\/\*|\*[ /]|\*$|\/\/)/.test(line)).length > SOURCE_LINES_MAX
    })
    expect(long.sort()).toEqual(Object.keys(LONG_FILES).sort())
  })

  test('every file under src begins with why it is there', () => {
    const silent = CODE.filter((path) => path.startsWith('src/') && !read(path).startsWith('/**'))
    expect(silent).toEqual([])
  })

  test(`no folder of the source has more than ${FOLDER_FILES_MAX} files`, () => {
    const folders = Map.groupBy(
      CODE.filter((path) => path.startsWith('src/')),
      dirname,
    )
    expect([...folders].filter(([, files]) => files.length > FOLDER_FILES_MAX).map(([folder]) => folder)).toEqual([])
  })

  test('a test that takes its size from the tier also runs in the release tier', () => {
    const scaled = TESTS.filter((path) => /^import .*support\/scale\.ts'$/m.test(read(path)))
    expect(scaled.filter((path) => !read(path).includes(' * @module-tag scaled\n'))).toEqual([])
  })

  test('nothing is left to be done', () => {
    // Put together here, so that this line does not find itself.
    const marks = ['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX', 'HA' + 'CK']
    expect(linesMatching(CODE, new RegExp(`\\b(${marks.join('|')})\\b`))).toEqual([])
  })

  test('no test is left out, put off, or run alone', () => {
    const tests = CODE.filter((path) => path.startsWith('test/'))
    expect(linesMatching(tests, /\b(test|it|describe|suite)(\.\w+)*\.(only|skip|todo|fails|skipIf|runIf)\b/)).toEqual(
      [],
    )
  })

  test('no test is repeated when it fails', () => {
    expect(linesMatching([...TESTS, 'vitest.config.ts'], /\bretry: /)).toEqual([])
  })

  test('no compiler or lint rule is switched off without a reason beside it', () => {
    expect(linesMatching(CODE, /@ts-(ignore|nocheck)|@ts-expect-error\s*$|eslint-disable(?!.* -- \S)/)).toEqual([])
  })
})

describe('the README', () => {
  test('has the two lines that do everything', () => {
    for (const line of ['npm ci && ./bin/kv start', 'npm ci && npm test']) {
      expect(README.split('\n')).toContain(line)
    }
  })

  test('can be read in five minutes', () => {
    expect(README.split('\n').length).toBeLessThanOrEqual(130)
  })
})

describe('the pages for developers', () => {
  const quoted = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, path]) => path!)

  test('src/README.md has at most 200 lines', () => {
    expect(read('src/README.md').split('\n').length).toBeLessThanOrEqual(200)
  })

  test.each(['src/README.md', ...FILES.filter((path) => path.startsWith('src/docs/internals/'))])(
    'the paths in %s exist',
    (page) => {
      const paths = quoted(read(page), /`([\w-]+\/[\w./-]+(?:\.ts|\/))`/g)
      const exists = (path: string): boolean => FILES.some((file) => `/${file}`.includes(`/${path}`))
      expect(paths.filter((path) => !exists(path))).toEqual([])
    },
  )

  test('each invariant has a test that .ci/run runs', () => {
    const rows = read('src/docs/internals/invariants.md').match(/^\| \d+ \|.*$/gm)!
    const inCi = TESTS.filter((path) => tiersOf(path).some((tier) => tier !== 'release'))
    const isChecked = (row: string): boolean =>
      quoted(row, /`(test\/[^`]+)`/g).some((named) => inCi.some((path) => path.startsWith(named)))
    expect(rows.length).toBeGreaterThan(60)
    expect(rows.filter((row) => !isChecked(row))).toEqual([])
  })
})

describe('the manual of every command', async () => {
  const paths = FILES.filter((path) => /^commands\/.*\.ts$/.test(path))
  const commands = await Promise.all(
    paths.map(async (path) => {
      const url = new URL(`../${path}`, import.meta.url).href
      const module = (await import(url)) as {default: CommandClass}
      return {id: path.slice('commands/'.length, -'.ts'.length).replaceAll('/', ' '), command: module.default}
    }),
  )

  interface CommandClass {
    readonly summary?: string
    readonly description?: string
    readonly examples?: readonly (string | {readonly command: string})[]
    readonly enableJsonFlag: boolean
    readonly flags?: Readonly<Record<string, {readonly description?: string; readonly summary?: string}>>
    readonly args?: Readonly<Record<string, {readonly description?: string; readonly ignoreStdin?: boolean}>>
  }

  test.each(commands)('kv $id: summary, description, examples, --json', ({id, command}) => {
    expect(command.summary).toMatch(/^[A-Z].*\.$/)
    expect(command.description!.length).toBeGreaterThan(80)
    const examples = command.examples!.map((example) => (typeof example === 'string' ? example : example.command))
    expect(examples.length).toBeGreaterThan(0)
    for (const example of examples) expect(example).toContain(`<%= config.bin %> ${id}`)
    expect(command.enableJsonFlag).toBe(true)
    for (const flag of Object.values(command.flags ?? {})) expect(flag.summary ?? flag.description).toMatch(/\.$/)
    // oclif would wait for stdin to fill in an argument that is missing.
    for (const arg of Object.values(command.args ?? {}))
      expect(arg).toMatchObject({ignoreStdin: true, description: /./})
  })
})
