/** Doubles as Redis writes them. */
import {expect, test} from 'vitest'
import {scoreText} from '../../src/resp/double-text.ts'

test.each([
  ...['1.5', '-0.25', '0.001', '0.0012345678', '0.0001', '1.2345678e-4', '9999.1234567', '10000.123456'],
  ...['1.00001234567e+4', '-1.7000000001234567e+9', '1700000000.123', '4503599627370495.5', '1e-7', '1e+21'],
])('%s is written as it is read', (text) => expect(scoreText(Number(text))).toBe(text))
