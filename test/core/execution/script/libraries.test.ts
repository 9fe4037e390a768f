/** A library keeps its variables, and each call changes them once. */
import {afterEach, beforeEach, expect, test} from 'vitest'
import {DONE} from '../../../../src/core/execution/context.ts'
import {HeldEngine, LOOP, SLOW, failure} from '../running/held-engine.ts'
import type {Argument, Plain} from '../../support.ts'

let subject: HeldEngine
beforeEach(() => {
  subject = new HeldEngine()
})
afterEach(() => subject.host.scriptThreads.close())

/** Loads a library with one function of the same name. */
function load(variables: string, body: string, name = 'f'): void {
  const source = `#!lua name=${name}\n${variables}\nredis.register_function('${name}', function(keys, args) ${body} end)`
  expect(subject.run('FUNCTION', 'LOAD', 'REPLACE', source)).toBe(name)
}

const call = (...args: Argument[]): Plain => subject.run('FCALL', 'f', 1, '{t}k', ...args)
const SLOW_IF_ASKED = `if args[1] then ${SLOW} end`

test.each([
  ['a number', 'local n = 0', 'n = n + 1 local count = n'],
  ['several variables at once', 'local n, m = 0, 0', 'm, n = n, n + 1 local count = n'],
  ['a field', 'local t = {a = {n = 0}}', 't.a.n = t.a.n + 1 local count = t.a.n'],
  ['a list', 'local t = {}', 'table.insert(t, 1) local count = #t'],
  ['a shrinking list', 'local t = {1, 1, 1, 1}', 'table.remove(t) local count = 4 - #t'],
  ['a raw field', 'local t = {0}', 'rawset(t, 1, t[1] + 1) local count = t[1]'],
  ['a table under another name', 'local t = {} local function add(u) u[#u + 1] = 1 end', 'add(t) local count = #t'],
  ['a metatable', 'local t = {}', 'local count = (t.n or 0) + 1 setmetatable(t, {__index = {n = count}})'],
  [
    'the variable of a closure',
    'local function counter() local n = 0 return function() n = n + 1 return n end end local up = counter()',
    'local count = up()',
  ],
  ['a number inside pcall', 'local n = 0', 'pcall(function() n = n + 1 end) local count = n'],
  ['a number inside a coroutine', 'local n = 0', 'coroutine.wrap(function() n = n + 1 end)() local count = n'],
])('%s is kept through slow calls', (_, variables, change) => {
  for (const body of [`${change} ${SLOW_IF_ASKED}`, `${SLOW_IF_ASKED} ${change}`])
    for (const calls of [
      [[], [], ['slow'], []],
      [['slow'], [], ['slow'], []],
    ]) {
      subject.run('DEL', '{t}k')
      load(variables, `local writes = redis.call('incr', keys[1]) ${body} return count .. ' ' .. writes`)
      expect(calls.map((args) => call(...args))).toEqual(['1 1', '2 2', '3 3', '4 4'])
    }
})

test('a sorted table stays sorted', () => {
  load('local t = {3, 1, 2}', `local first = t[1] table.sort(t) ${SLOW} return first`)
  expect([call(), call()]).toEqual([3, 1])
})

test('the call that first changes a variable sends its messages once', () => {
  subject.connect().run('SUBSCRIBE', 'c')
  load('local n = 0', `redis.call('publish', 'c', 'm') ${SLOW} n = n + 1 return n`)
  expect([call(), subject.host.pushed.length]).toEqual([1, 1])
})

test('a killed call loses no variable, neither of its own library nor of another', () => {
  load('local n = 0', `n = n + 1 redis.call('incr', keys[1]) if args[1] then ${LOOP} end return n`)
  load('local n = 0', 'n = n + 1 return n', 'g')
  expect([call(), subject.run('FCALL', 'g', 0)]).toEqual([1, 1])
  const client = subject.begin('FCALL', 'f', 1, '{t}k', 'forever')
  subject.work()
  subject.pass(5000)
  expect([subject.run('FUNCTION', 'KILL'), client.answer()]).toEqual(['OK', failure('with FUNCTION KILL')])
  expect([call(), subject.run('GET', '{t}k'), subject.run('FCALL', 'g', 0)]).toEqual([3, '2', 2])
})

test('calls in different buckets and in a transaction share the variables', () => {
  load('local n = 0', `n = n + 1 ${SLOW} return n`)
  const clients = ['a', 'b', 'c'].map((key) => subject.begin('FCALL', 'f', 1, key))
  expect(clients.map((client) => client.answer()).sort()).toEqual([1, 2, 3])
  const request = ['FCALL', 'f', 1, '{t}k']
  expect(subject.beginTransaction([request, request]).answer()).toEqual([4, 5])
})

test('a library whose calls change none of its variables stays on the main thread', () => {
  const variables = 'local squares = {} local function fill(i) squares[i] = i * i end for i = 1, 9 do fill(i) end'
  load(variables, 'local sum = 0 local function add(i) sum = sum + squares[i] end add(2) add(3) return sum')
  expect([subject.client.send('FCALL', 'f', 0).verdict, subject.run('FCALL', 'f', 0)]).toEqual([DONE, 13])
})

test('variables of more than 200 MB are kept, and a call at the limit fails', {tags: ['release']}, () => {
  const fill = (): void => load('local t = {}', "t[#t + 1] = (('x'):rep(2^24) .. #t):upper() return #t")
  fill()
  const replies = [call()]
  while (typeof replies.at(-1) === 'number' && replies.length < 100) replies.push(call())
  expect(replies.pop()).toEqual(failure(/^ERR not enough memory.*FUNCTION LOAD REPLACE/))
  expect(replies).toEqual(replies.map((_, i) => i + 1))
  expect(replies.length).toBeGreaterThan(16)
  fill()
  expect(call()).toBe(1)
})
