/** No server with search can be installed, so these tests give the migration its recorded replies. */
import {casesOf} from '../../compat/answers/answers.ts'
import {TestEngine, plain} from '../../core/support.ts'
import {parseReply} from '../../support/resp-split.ts'
import type {Reply} from '../../../src/client/protocol/reply.ts'
import type {Source} from '../../../src/tools/migrate/source.ts'
import type {Target} from '../../../src/tools/migrate/target.ts'
import {expect, test} from 'vitest'
import {parseSchema} from '../../../src/search/schema/parse-schema.ts'
import {carryIndexes, definitionOf, searchDefaults} from '../../../src/tools/migrate/indexes.ts'

const recorded = (command: string, name: string) =>
  casesOf('examples')[0]!.find(({request}) => request[0] === command && request[1] === name)!
const infoOf = (name: string, change = (text: string) => text): Reply =>
  plain(parseReply(Buffer.from(change(recorded('FT.INFO', name).resp2)))) as Reply

test.each(['h', 'd'])("Redis' FT.INFO gives the definition of the index %s", (name) => {
  expect(parseSchema(definitionOf(infoOf(name)))).toEqual(parseSchema(recorded('FT.CREATE', name).request.slice(2)))
})

test('kv follows the indexes of the old server, keeps those it has built, and names what it lacks', async () => {
  const kv = new TestEngine()
  const target = {
    refresh: async () => ({}),
    link: {call: async (args: string[]) => kv.run(...args)},
  } as unknown as Target
  const carry = (infos: Record<string, Reply>, dump: Reply = []): Promise<string[]> => {
    const call = async ([, name]: Buffer[]) => (name ? infos[name.toString()] : Object.keys(infos))
    const send = async () => dump
    const source = {send: async () => [], info: async () => new Map(), open: async () => ({call, send, close() {}})}
    return carryIndexes(target, source as unknown as Source, {host: '127.0.0.1', port: 1}, 16)
  }
  await carry({h: infoOf('h'), d: infoOf('d')})
  const [built] = kv.engine.search.indexes.all
  const dump = ['boy', ['a'], 'child', ['a', 'b']]
  await carry({h: infoOf('h')}, dump)
  expect(kv.connectTo(0).run('FT.SYNDUMP', 'h')).toEqual(dump)
  expect(kv.connectTo(0).run('FT._LIST')).toEqual(['h'])
  expect(kv.engine.search.indexes.all[0]).toBe(built)
  expect(await carry({x: infoOf('h', (text) => text.replace('+GEO', '+GEOSHAPE'))})).toEqual([
    expect.stringMatching(/index x: .*GEOSHAPE/),
  ])
})

test.each<[string, Record<string, string>, Reply, string]>([
  ['Redis Stack', {redis_version: '7.4.2'}, [['DEFAULT_DIALECT', '3']], '3 TFIDF'],
  ['Redis 8', {redis_version: '8.2.0', 'search-default-dialect': '2'}, null, '2 BM25STD'],
  ['Redis 8 with a scorer', {redis_version: '8.4.0', 'search-default-scorer': 'DISMAX'}, null, 'DISMAX'],
  ['Valkey', {valkey_version: '9.1.0', redis_version: '7.2.4'}, null, '2'],
])('kv takes the default dialect and scorer of %s', async (_, facts, ofModule, values) => {
  const source = {
    send: async (_to: unknown, [name]: readonly unknown[]) => (name === 'FT._LIST' ? [] : ofModule),
    info: async () => new Map(Object.entries(facts)),
    setting: async (_to: unknown, name: string) => facts[name] ?? null,
  }
  const settings = await searchDefaults(source, {host: 'old', port: 1})
  expect(settings.map(([, value]) => value).join(' ')).toBe(values)
})

test("Valkey's options for text are taken over, or refused by name", () => {
  const field = ['identifier', 't', 'attribute', 't', 'type', 'TEXT']
  const schemaOf = (...options: string[]) => parseSchema(definitionOf(['attributes', [field], ...options] as Reply))
  const usual = ['punctuation', String.raw`,.<>{}[]"':;!@#$%^&*()-+=~/\|?`, 'min_stem_size', '4', 'language', 'english']
  expect(schemaOf(...usual)).toEqual(schemaOf())
  expect(schemaOf('language', 'german').language.name).toBe('german')
  expect(() => schemaOf('punctuation', '.,')).toThrow(/PUNCTUATION/)
  expect(() => schemaOf('min_stem_size', '6')).toThrow(/MINSTEMSIZE/)
})
