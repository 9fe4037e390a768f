import {Readable} from 'node:stream'
import {buffer} from 'node:stream/consumers'
import {expect, test} from 'vitest'
import {decodeText, utf8Chunks} from '../../src/disk/text-file.ts'
import {SAVED_FORMS, UNMARKED_FORMS} from '../support/saved-forms.ts'

const TEXT = 'set city "Zürich 🔑 \ufffd \0"\r\nget city\r\n'

const refuse = (why: string): Error => new Error(why)

async function byteByByte(bytes: Buffer): Promise<string> {
  const input = Readable.from([...bytes].map((byte) => Buffer.from([byte])))
  return new TextDecoder().decode(await buffer(utf8Chunks(input, refuse)))
}

test.each(SAVED_FORMS)('%s gives the same text, as a file and byte by byte', async (_name, save) => {
  for (const text of [TEXT, '', 'a', '\n'])
    expect([decodeText(save(text), refuse), await byteByByte(save(text))]).toEqual([text, text])
})

test.each(SAVED_FORMS)('a line in %s is yielded before the next one arrives', async (_name, save) => {
  const input = new Readable({read() {}})
  input.push(save('a\n'))
  const {value} = await utf8Chunks(input, refuse).next()
  expect(new TextDecoder().decode(value!)).toBe('a\n')
})

test.each(UNMARKED_FORMS)('%s is refused', async (_name, save) => {
  expect(() => decodeText(save(TEXT), refuse)).toThrow('without a byte-order mark')
  await expect(byteByByte(save(TEXT))).rejects.toThrow('without a byte-order mark')
})

test.each([
  ['half of a surrogate pair', Buffer.from('\ufeffa\ud83db', 'utf16le')],
  ['an odd number of bytes', Buffer.from('\ufeffab', 'utf16le').subarray(0, -1)],
])('UTF-16 with %s is refused', async (_name, bytes) => {
  expect(() => decodeText(bytes, refuse)).toThrow('is not valid UTF-16')
  await expect(byteByByte(bytes)).rejects.toThrow('is not valid UTF-16')
})

test('a legacy code page is refused with its first line that is not UTF-8', () => {
  const bytes = Buffer.concat([Buffer.from('é \ufffd\r\n'), Buffer.from('Z\xfcrich\n\xe9', 'latin1')])
  expect(() => decodeText(bytes, refuse)).toThrow('is not UTF-8 in line 2')
})
