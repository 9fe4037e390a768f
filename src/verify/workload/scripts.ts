/** Operations that are scripts. The source is sent each time, so that NOSCRIPT never turns one operation into two. */
import type {Request} from './types.ts'

const COMPARE_AND_SET = `
if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return nil end
return redis.call('SET', KEYS[1], ARGV[2])`

/**
 * Returns the script that moves ARGV[1] between two accounts. The accounts are undeclared keys: KEYS[1] between `open`
 * and `close`, followed by a or b. Between the two writes, the script loops ARGV[2] times.
 */
export function transferScript(open: string, close: string): string {
  return `
local prefix = '${open}' .. KEYS[1] .. '${close}'
local a = redis.call('DECRBY', prefix .. 'a', ARGV[1])
for i = 1, ARGV[2] or 0 do end
return {a, redis.call('INCRBY', prefix .. 'b', ARGV[1])}`
}

export const TRANSFER = transferScript('{', '}')

const SLOW_INCREMENT = `
local count = redis.call('INCR', KEYS[1])
for i = 1, ARGV[1] do end
return count`

/** Answers nil if the key does not have the expected value. */
export function compareAndSet(key: string, expected: string | null, value: string): Request {
  return ['EVAL', COMPARE_AND_SET, '1', key, expected ?? '', value]
}

/** The script returns both balances. `loops` is the number of empty iterations that slow it down. */
export function transfer(key: string, amount: number, loops = 0): Request {
  return ['EVAL', TRANSFER, '1', key, String(amount), ...(loops > 0 ? [String(loops)] : [])]
}

export function slowIncrement(key: string, loops: number): Request {
  return ['EVAL', SLOW_INCREMENT, '1', key, String(loops)]
}
