/**
 * Values as people type and paste them: each means what the clean form does, or the message has the form that works.
 */
import {describe, expect, test} from 'vitest'
import {nodeAddresses, requireAddress, requireHost} from '../../../src/tools/text/addresses.ts'
import {parseMix} from '../../../src/cli/bench/mix.ts'
import {requireBuckets} from '../../../src/tools/cluster/cluster-state.ts'
import {amountOf, wholeNumber} from '../../../src/cli/framework/flags.ts'
import {requireFixedTime, requireTime} from '../../../src/cli/log/log-flags.ts'
import {parseBytes, parseCount, parseDurationMs} from '../../../src/tools/text/units.ts'
import {kv} from '../../cli/kv-command.ts'
import {formatAddress} from '../../../src/base/address.ts'
import type {KvError} from '../../../src/errors.ts'

const MINUTE = 60_000

/** What a person reads. */
function refusal(read: () => unknown): string {
  try {
    return `taken: ${String(read())}`
  } catch (error) {
    const {message, hint} = error as KvError
    return hint === undefined ? message : `${message} ${hint}`
  }
}

describe('amounts', () => {
  test.each([
    ['5 min', 5 * MINUTE],
    ['5\u00a0Min', 5 * MINUTE],
    ['1h30m', 90 * MINUTE],
    ['1 h 30 min', 90 * MINUTE],
    ['2d', 2 * 24 * 60 * MINUTE],
    ['1 week', 7 * 24 * 60 * MINUTE],
    ['１０ｓ', 10_000],
    ['\u201c250 ms\u201d', 250],
    ['1,500ms', 1_500],
  ])('%s is a time', (text, ms) => {
    expect(parseDurationMs(text)).toBe(ms)
  })

  test.each(['1h30', 'h', '5 parsecs', '1:30', '5m-3m', '1,5h'])('%s is none', (text) => {
    expect(parseDurationMs(text)).toBeUndefined()
  })

  test('separators of thousands, of every country', () => {
    for (const text of ['1,234,567', '1_234_567', '1 234 567', '1\u00a0234\u202f567', "1'234'567", '1.234.567'])
      expect([text, parseCount(text)]).toEqual([text, 1_234_567])
    expect([parseBytes('2 GB'), parseBytes('1TB'), parseBytes('1.5 gb')]).toEqual([2 ** 31, 2 ** 40, 1.5 * 2 ** 30])
  })

  test('what is one number here and another there is asked back', () => {
    expect(refusal(() => amountOf('count', 'requests', '100.000'))).toBe(
      '--requests wants a number such as 1000 or 100k, not "100.000". Is it 100000? Write it without the point.',
    )
    expect(refusal(() => amountOf('bytes', 'max-memory', '1,5gb'))).toContain('A fraction has a point')
  })
})

describe('addresses', () => {
  test.each([
    ['10.0.0.1:7400/', '10.0.0.1:7400'],
    ['redis://10.0.0.1:7400', '10.0.0.1:7400'],
    ['redis://10.0.0.1:7400/0', '10.0.0.1:7400'],
    ['redis://db1', 'db1:7379'],
    ['\u201c10.0.0.1\u201d', '10.0.0.1:7379'],
    ['１０.0.0.1：7400', '10.0.0.1:7400'],
    ['::1', '[::1]:7379'],
    ['[::1]:7400', '[::1]:7400'],
    ['7400', '127.0.0.1:7400'],
  ])('%s is %s', (text, address) => {
    expect(formatAddress(requireAddress(text))).toBe(address)
  })

  test('lists may have blanks and commas where they like', () => {
    expect(nodeAddresses(' a:1, b:2 ;c:3,, ').map(formatAddress)).toEqual(['a:1', 'b:2', 'c:3'])
  })

  test('what is not meant for us says so', () => {
    expect(refusal(() => requireAddress('redis://:secret@h:1'))).toContain('--password-file')
    expect(refusal(() => requireAddress('unix://kv.sock'))).toContain('needs an absolute path')
    expect(refusal(() => requireAddress('http://h:1/'))).toContain('http:// is not the address of a kv node')
    expect(refusal(() => requireAddress('redis://h:1/5'))).toContain('names database 5')
  })

  test('a host to listen on is one address, without a port', () => {
    expect(['[::1]', '::1', 'localhost', '0.0.0.0 '].map((text) => requireHost('host', text))).toEqual([
      '::1',
      '::1',
      'localhost',
      '0.0.0.0',
    ])
    expect(refusal(() => requireHost('host', ''))).toContain('names no address')
    expect(refusal(() => requireHost('host', '10.0.0.1:7400'))).toContain('Write --host 10.0.0.1 --port 7400.')
  })
})

test('buckets: any dash, blanks, and no separators of thousands', () => {
  expect(requireBuckets('3\u20134, 7 - 8; 1..2,')).toEqual([1, 2, 3, 4, 7, 8])
  for (const text of ['1,000-1,100', '1,500-1,600', '2,100-2,200'])
    expect(refusal(() => requireBuckets(text))).toContain('is not a range')
})

test('lists end with a comma, names of contexts with a blank', () => {
  expect(parseMix('GET: 9, set:1,')).toEqual(parseMix('get:9,set:1'))
  expect(refusal(() => parseMix(''))).toContain('is not a mix')
})

test('whole numbers of flags', async () => {
  const read = (input: string): Promise<number | undefined> => {
    const flag = wholeNumber({max: 2_000})
    return flag.parse(input, {} as never, flag)
  }
  for (const text of ['1000', '1,000', ' 1_000 ', '１０００', '1k']) expect(await read(text)).toBe(1_000)
  await expect(read('3,000')).rejects.toThrow('less than or equal to 2000 but received: 3000')
  for (const text of ['1.5', '1e3', '1,5', 'x']) await expect(read(text)).rejects.toThrow('Expected an integer')
})

test('what a shell left of a line is seen', async () => {
  const empty = await kv(['node', 'start', '--port', '0', '--data-dir', ''])
  expect([empty.exit, empty.stderr]).toEqual([2, expect.stringContaining('--data-dir is empty. If its value comes')])
  const home = await kv(['node', 'start', '--port', '0', '--data-dir=~/kv'])
  expect([home.exit, home.stderr]).toEqual([2, expect.stringContaining('Write "$HOME/kv".')])
})

describe('times of a log', () => {
  const noon = Date.UTC(2026, 10, 22, 12)

  test.each(['2026-11-22 12:00', '2026-11-22T12:00:00 UTC', '2026\u201111\u201122 13:00+01:00', String(noon / 1000)])(
    '%s is noon',
    (text) => {
      expect(requireTime('until', text)).toBe(noon)
    },
  )

  test('so long ago', () => {
    for (const text of ['1h30m', '90 min ago'])
      expect(Math.abs(requireTime('since', text) - (Date.now() - 90 * MINUTE))).toBeLessThan(5_000)
    // A replay that was interrupted is typed once more.
    expect(refusal(() => requireFixedTime('until', '2h'))).toMatch(/Write --until 20\d\d-\S+Z, so that/)
  })

  test('days that are not in the calendar, and digits that are no time', () => {
    expect(refusal(() => requireTime('until', '2026-11-31T12:00:00Z'))).toBe(
      '--until 2026-11-31T12:00:00Z: there is no such day, 2026-11 has 30.',
    )
    expect(refusal(() => requireTime('until', '2026-02-29'))).toContain('2026-02 has 28')
    expect(requireTime('until', '2028-02-29')).toBe(Date.UTC(2028, 1, 29))
    for (const text of ['202612200223', '20261220022300', '2026-11-22 25:00', '22.11.2026'])
      expect(refusal(() => requireTime('until', text))).toContain('wants a time such as')
  })
})
