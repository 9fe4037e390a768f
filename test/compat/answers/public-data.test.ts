/** The JSONPath compliance suite, JSONTestSuite's valid texts, and public files with module data. */
import {existsSync, readdirSync, readFileSync} from 'node:fs'
import {join} from 'node:path'
import {isDeepStrictEqual} from 'node:util'
import {beforeEach, expect, onTestFinished, test} from 'vitest'
import {TestEngine} from '../../core/support.ts'
import {readInto} from '../../rdb/support.ts'
import {importInto, nodeWithDatabases} from '../../redis-files/support.ts'
import {OUTSIDE_DATA} from '../../support/paths.ts'
import type {FileSink, KeyHead} from '../../../src/rdb/read-file.ts'
import {readRdb} from '../../../src/redis-files/rdb-part.ts'
import {FileBytes} from '../../../src/redis-files/file-bytes.ts'
import {ValueDigest, type Digest} from '../../../src/redis-files/value-digest.ts'
import {SKIPPED_INDEXES} from '../../../src/rdb/skip.ts'
import {callOnce} from '../../support/raw-connection.ts'

const read = (path: string): Buffer => readFileSync(join(OUTSIDE_DATA, path))
const parsed = (reply: unknown): unknown => JSON.parse(Buffer.from(reply as string, 'latin1').toString())

beforeEach((context) =>
  context.skip(!existsSync(join(OUTSIDE_DATA, 'answers')), 'KV_TESTS_DATA names no folder with public data'),
)

interface PathCase {
  readonly name: string
  readonly selector: string
  readonly document?: unknown
  readonly result?: unknown
  readonly results?: unknown[]
  readonly invalid_selector?: boolean
}

/** Where Redis' grammar and rules differ from RFC 9535. Each is matched against a case's name and selector. */
const REDIS_DIFFERS = {
  'has no functions': /(length|count|match|search|value)\(/,
  'has lists of only names or only indexes': /multiple selectors|existence, multiple/,
  'has only positive steps': /:(-\d+|0)]$/,
  'takes an index before the array for the first': /min exact index|negative out of bound/,
  'compares nothing with a path that has not exactly one match':
    /absent from|empty node list|non-singular|equals, absent/,
  'takes a constant for a test': /literal|must be compared/,
  'takes any integer': /\d{16}|-0/,
  'takes control characters in a name': /embedded U\+00/,
  'takes a digit or white space after a dot': /\$\.+[\s\d]/,
}

test('a path gives the result of RFC 9535, wherever Redis does', () => {
  const subject = new TestEngine()
  const {tests} = JSON.parse(read('answers/jsonpath/cts.json').toString()) as {tests: PathCase[]}
  const failed = tests.filter(
    ({selector, document = {}, result, results = [result], invalid_selector: isInvalid = false}) => {
      subject.run('JSON.SET', 'k', '$', Buffer.from(JSON.stringify(document)))
      const reply = subject.run('JSON.GET', 'k', Buffer.from(selector))
      return typeof reply === 'string' ? !results.some((one) => isDeepStrictEqual(one, parsed(reply))) : !isInvalid
    },
  )
  const names = failed.map(({name, selector}) => `${name} ${selector}`)
  expect(names.filter((name) => !Object.values(REDIS_DIFFERS).some((rule) => rule.test(name)))).toEqual([])
  expect(tests.length - failed.length).toBeGreaterThanOrEqual(455)
})

test('every valid text keeps its value', () => {
  const subject = new TestEngine()
  const names = readdirSync(join(OUTSIDE_DATA, 'answers/json-texts')).filter((name) => name.endsWith('.json'))
  expect(names.length).toBeGreaterThan(90)
  for (const name of names) {
    const text = read(`answers/json-texts/${name}`)
    expect(subject.run('JSON.SET', 'k', '$', text), name).toBe('OK')
    expect(parsed(subject.run('JSON.GET', 'k')), name).toEqual(JSON.parse(text.toString()))
  }
})

test.each([
  ['RedisJSON/backward.rdb', 2, 'JSON.GET simple', '{"a":1,"b":"1","c":true,"d":[],"e":{},"f":null}', []],
  ['dragonfly/redis_json.rdb', 3, 'JSON.GET json-arr', '[1,true,"hello",3.14]', []],
  ['modules.rdb', 8, 'BF.MEXISTS b a f z', [1, 1, 0], [SKIPPED_INDEXES]],
])('%s is read', (name, keys, request, reply, notes) => {
  const subject = new TestEngine()
  const findings = readInto(subject, read(`rdb-modules/${name}`))
  expect([findings.keys, findings.unsupportedLines(), [...findings.notes]]).toEqual([keys, [], notes])
  expect(subject.connectTo(0).run(...request.split(' '))).toEqual(reply)
})

/** Collects the digests that `kv migrate verify` computes from the old server's snapshot. */
class SnapshotDigests extends ValueDigest implements FileSink {
  readonly byKey = new Map<string, Digest>()
  #head: KeyHead | null = null

  beginKey(head: KeyHead): void {
    this.#head = head
  }

  endKey(): void {
    this.byKey.set(this.#head!.name.view().toString(), this.take(this.#head!.type))
  }

  unsupported(what: string): void {
    throw new Error(`kv cannot hold ${what}`)
  }

  library(): void {}

  aux(): void {}
}

test.each([
  ['RedisJSON/backward.rdb', 'JSON.NUMINCRBY simple $.a 1'],
  ['dragonfly/redis_json.rdb', 'JSON.ARRPOP json-arr'],
  ['modules.rdb', 'BF.ADD b z'],
])("migrate verify's digests of %s equal kv's, until a key changes", async (name, change) => {
  const [subject, snapshot] = [new TestEngine(), new SnapshotDigests()]
  const client = subject.connectTo(0)
  readInto(subject, read(`rdb-modules/${name}`))
  const file = await FileBytes.open(join(OUTSIDE_DATA, 'rdb-modules', name))
  onTestFinished(() => file.close())
  Array.from(readRdb(file, snapshot, true))
  const ownDigest = (key: string): Digest =>
    new ValueDigest().ofPayload(Buffer.from(client.run('DUMP', key) as string, 'latin1'))
  const differing = (): string[] =>
    [...snapshot.byKey].filter(([key, digest]) => !isDeepStrictEqual(digest, ownDigest(key))).map(([key]) => key)
  expect([snapshot.byKey.size, differing()]).toEqual([client.run('DBSIZE'), []])
  client.run(...change.split(' '))
  expect(differing()).toEqual([change.split(' ')[1]])
})

test("an append-only file with a release candidate's FUNCTION commands is loaded", async () => {
  const node = await nodeWithDatabases()
  await importInto(node, join(OUTSIDE_DATA, 'rdb-modules/redis-replicator/appendonly-with-ts.aof'))
  expect(await callOnce(node.plain, 'DBSIZE')).toBe(':12\r\n')
})
