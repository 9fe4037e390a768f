/** Operations that are scripts. They are sent as a whole each time, so that no NOSCRIPT makes two operations of one. */
import type {Request} from './types.ts'

const COMPARE_AND_SET = `
if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return nil end
return redis.call('SET', KEYS[1], ARGV[2])`

/** Its accounts are keys that it does not declare: its key between `open` and `close`, and a letter. */
export function transferScript(open: string, close: string): string {
  return `
local prefix = '${open}' .. KEYS[1] .. '${close}'
return {redis.call('DECRBY', prefix .. 'a', ARGV[1]), redis.call('INCRBY', prefix .. 'b', ARGV[1])}`
}

export const TRANSFER = transferScript('{', '}')

/** Answers nil if the key does not have the expected value. */
export function compareAndSet(key: string, expected: string | null, value: string): Request {
  return ['EVAL', COMPARE_AND_SET, '1', key, expected ?? '', value]
}

/** Answers with both balances. */
export function transfer(key: string, amount: number): Request {
  return ['EVAL', TRANSFER, '1', key, String(amount)]
}
