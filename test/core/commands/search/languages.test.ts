import {expect, test} from 'vitest'
import {requireLanguage} from '../../../../src/search/text/languages.ts'
import {wordsOf} from '../../../../src/search/text/word-reader.ts'
import {Searcher, failing} from './support.ts'

const bytesOf = (text: string): string => Buffer.from(text).toString('latin1')

test.each([
  ['german', 'Die alten Häuser am Fluss', 'Haus', 'Maus'],
  ['french', 'L’homme a vendu « ses chevaux »', 'cheval homme', 'cheveu'],
  ['russian', 'Он пришёл с «книгами» — и ушёл', 'Книга', 'кино'],
  ['hindi', 'लड़कों का खेल', 'लड़का', 'घर'],
  ['chinese', 'Redis支持主从同步。数据可以同步到服务器', '支持数据 redis', '据可'],
  ['japanese', '私は東京で勉強しています', '東京', '京'],
  ['thai', 'ฉันชอบกินข้าวผัด', 'กิน', 'กิ'],
])('a text in %s is found by its words', (language, text, found, missed) => {
  const s = new Searcher(`LANGUAGE ${language} SCHEMA t TEXT`)
  s.line('HSET k t', bytesOf(text))
  expect([found, missed, `"${text}"`].map((query) => s.keys(bytesOf(query)))).toEqual([['k'], [], ['k']])
  expect(s.info('index_definition')).toContain(language)
})

test('every language has its stemmer', () => {
  const {error} = new Searcher().line('FT.CREATE idx LANGUAGE x SCHEMA t TEXT') as {error: string}
  const names = error.split('kv has ')[1]!.split(', ')
  expect(names).toHaveLength(28)
  for (const name of names) expect(requireLanguage(name).stemOf('12345')).toBe('12345')
})

test.each([
  ['HASH', 'lang', 't'],
  ['JSON', '$.lang', '$.t AS t'],
])('a %s document and a query can name their own language', (type, languageField, field) => {
  const s = new Searcher(`ON ${type} LANGUAGE_FIELD ${languageField} SCHEMA ${field} TEXT`)
  const write = (key: string, lang: string, t: string): unknown =>
    type === 'HASH' ? s.line(`HSET ${key} lang ${lang} t ${t}`) : s.line(`JSON.SET ${key} $`, JSON.stringify({lang, t}))
  write('a', 'Italian', 'arance')
  write('b', 'unknown', 'oranges')
  expect([s.keys('arancia', 'LANGUAGE', 'italian'), s.keys('arancia'), s.keys('orange')]).toEqual([['a'], [], ['b']])
  write('a', 'german', 'arance')
  expect(s.keys('arancia', 'LANGUAGE', 'italian', 'VERBATIM')).toEqual([])
  expect(s.keys('x', 'LANGUAGE', 'elvish')).toEqual(failing(/^No such language/))
})

test('escapes, prefixes and bytes that are not UTF-8 work in a language that splits', () => {
  const s = new Searcher('LANGUAGE chinese SCHEMA t TEXT')
  const invalid = Buffer.from('a\xff\xfeb', 'latin1')
  s.line('HSET a t', bytesOf('支持服务器 é\\-mail'))
  s.line('HSET b t', invalid)
  expect(['支持服*', 'é\\-mail', 'mail'].map((query) => s.keys(bytesOf(query)))).toEqual([['a'], ['a'], []])
  expect(s.keys('$w', 'PARAMS', 2, 'w', invalid)).toEqual(['b'])
})

test('a long run without separators is split like a short one', () => {
  const [text, chinese] = [bytesOf('我们支持数据同步'), requireLanguage('chinese')]
  expect(wordsOf(text.repeat(500), chinese)).toEqual(Array.from({length: 500}, () => wordsOf(text, chinese)).flat())
})

test('synonyms find each other at once, and are restored with their index', () => {
  const s = new Searcher('SCHEMA t TEXT')
  for (const word of ['boy', 'child', 'baby']) s.line(`HSET ${word} t ${word}`)
  for (const words of ['a Boy', 'a child boy', 'b child baby']) expect(s.line(`FT.SYNUPDATE idx ${words}`)).toBe('OK')
  expect([s.keys('boy'), s.keys('-baby'), s.keys('boy', 'VERBATIM'), s.keys('"boy"')]).toEqual([
    ['boy', 'child'],
    ['boy'],
    ['boy'],
    ['boy'],
  ])
  const dump = ['boy', ['a'], 'child', ['a', 'b'], 'baby', ['b']]
  const stored = s.engine.scripting.catalog.indexes[0]!
  expect(s.line('KVINDEXES ADD', JSON.stringify([{...stored, name: 'copy'}]))).toBe('OK')
  s.line('FT.ALTER idx SCHEMA ADD u TAG')
  expect([s.line('FT.SYNDUMP idx'), s.line('FT.SYNDUMP copy')]).toEqual([dump, dump])
})
