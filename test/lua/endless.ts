/**
 * Scripts that would take a node's time, memory or stack, and how the error begins that ends each under a
 * `script-time-limit` of 10 ms.
 */
const [TIME, MEMORY, STACK] = [/^BUSY /, /^ERR not enough memory/, /stack overflow|^BUSY /]

export const ENDLESS: Readonly<Record<string, readonly [source: string, error: RegExp]>> = {
  'a loop': ['while true do end', TIME],
  'a loop under pcall': ['while true do pcall(function() while true do end end) end', TIME],
  'a loop in a coroutine': ['coroutine.resume(coroutine.create(function() repeat until false end))', TIME],
  'a loop of writes': ["for i = 1, 1e9 do redis.call('hset', KEYS[1], i, i) end", TIME],
  'a loop of errors': ["while true do pcall(error, 'x') end", TIME],
  'a loop of loadstring': ["for i = 1, 1e9 do loadstring('return ' .. i) end", TIME],
  'a string of 1 GB': ["return string.rep('x', 2^30)", MEMORY],
  'a string that doubles': ["local s = 'x' while true do s = s .. s end", TIME],
  '1 GB of strings': ["local t = {} for i = 1, 1024 do t[i] = (i .. string.rep('x', 2^20)):sub(2) end", TIME],
  'tables without end': ['local t while true do t = {t} end', TIME],
  'a huge reply of a small table': ['local t = {} for i = 1, 60 do t = {t, t} end return t', TIME],
  'huge JSON of a small table': ['local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)', TIME],
  recursion: ['local function f() return 1 + f() end f()', STACK],
  'recursion by tail calls': ['local function f() return f() end f()', TIME],
  'recursion with many arguments': [
    "local function f(...) redis.call('exists', KEYS[1]) f(...) end f(unpack({}, 1, 7000))",
    STACK,
  ],
  'recursion by a metamethod': ['return setmetatable({}, {__index = function(t, k) return t[k] end}).x', STACK],
  'a loop at the end of the stack': [
    'local function f(...) while true do pcall(f, ...) end end f(unpack({}, 1, 100))',
    TIME,
  ],
  'nested MessagePack': ["cmsgpack.unpack(string.rep('\\145', 1e6))", STACK],
  'a pattern that backtracks': ["string.find(string.rep('a', 300), string.rep('a*', 30) .. 'b')", TIME],
}
