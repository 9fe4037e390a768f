/**
 * The variables of function libraries on running nodes, with real threads.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {waitFor} from '../support/wait.ts'
import {connectTo, liveNode} from './live-node.ts'

const library = (variables: string, body: string): string[] => [
  ...['FUNCTION', 'LOAD', 'REPLACE'],
  `#!lua name=l\n${variables}\nredis.register_function('f', function(keys, args) ${body} end)`,
]
const COUNTER = library('local n = 0', 'n = n + 1 while args[1] do end return n')

test('a function that is killed while it computes leaves its variables', async () => {
  const client = await connectTo(await liveNode())
  await client.call(...COUNTER)
  expect(await client.call('FCALL', 'f', '0')).toBe(':1\r\n')
  for (const next of [3, 5]) {
    await client.call('CONFIG', 'SET', 'script-time-limit', '200')
    expect(await client.call('FCALL', 'f', '0', 'forever')).toMatch(/^-.*script-time-limit/)
    await client.call('CONFIG', 'SET', 'script-time-limit', '0')
    expect(await client.call('FCALL', 'f', '0')).toBe(`:${next}\r\n`)
  }
})

test('two nodes refuse a library that changes its variables, and load ordinary ones', async () => {
  const first = await liveNode()
  const client = await connectTo(first)
  await client.call(...COUNTER)
  expect(await client.call('FCALL', 'f', '0')).toBe(':1\r\n')
  await liveNode({join: [first.address]})
  await waitFor('the node has joined', async () => (await client.call('CLUSTER', 'INFO')).includes('known_nodes:2'))
  const wayOut = /^-ERR .*Keep such state in a key.*CONFIG SET function-variables per-node/
  expect(await client.call('FCALL', 'f', '0')).toMatch(wayOut)

  for (const body of ['n = n + 1', 't[args[1]] = 1', 't.a.b = 1', 'table.insert(t, 1)', 'local function g() n = 1 end'])
    expect(await client.call(...library('local n, t = 0, {a = {}}', body))).toMatch(wayOut)
  await client.call(...library('local t = {}', 'local alias = t alias[1] = 1'))
  expect(await client.call('FCALL', 'f', '0')).toMatch(wayOut)

  for (const [variables, body] of [
    ['local LIMIT = 7', 'return LIMIT'],
    ['local M = {} function M.seven() return 7 end', 'return M.seven()'],
    ['local t = {} for i = 1, 9 do t[i] = i end', 'return t[7]'],
    ['local t = {} local function add(k, v) t[k] = v end add("a", 7)', 'return t.a'],
    ['local later local function get() return later() end later = function() return 7 end', 'return get()'],
    [
      'local function sum(l) local s = 0 table.foreach(l, function(_, v) s = s + v end) return s end',
      'return sum({3, 4})',
    ],
    ['local t = {n = 6}', 'local t = {n = t.n} t.n = t.n + 1 return t.n'],
  ] as const) {
    expect(await client.call(...library(variables, body))).toBe('$1\r\nl\r\n')
    expect(await client.call('FCALL', 'f', '0')).toBe(':7\r\n')
  }

  await client.call('CONFIG', 'SET', 'function-variables', 'per-node')
  await client.call(...COUNTER)
  expect([await client.call('FCALL', 'f', '0'), await client.call('FCALL', 'f', '0')]).toEqual([':1\r\n', ':2\r\n'])
}, 60_000)
