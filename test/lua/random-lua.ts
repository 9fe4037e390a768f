/**
 * Random Lua that ends. It stays clear of what Lua leaves open: the length of a table with holes, addresses, the last
 * digit of a sine, and a local that changes in the middle of an expression.
 */
import {BYTES, expand, lines, literalOf, words} from './grammar.ts'
import type {Random} from '../support/random.ts'
import type {Rules} from './grammar.ts'

export const VALUES: Rules = {
  small: words('0 1 2 3 4 5 -1 -2 -7 10'),
  number: [
    '<small>',
    '<small>',
    '<float>',
    ...words(
      '0.5 2.5 -1.5 0.125 255 256 65536 0x7fffffff 4294967296 -2147483649 1e14 100000000000005 1e15 2^53 1e100 1e-5 3.99',
    ),
  ],
  float: (r) => String(Number(((r.next() - 0.3) * 10 ** (r.below(24) - 8)).toPrecision(1 + r.below(17)))),
  bytes: literalOf(BYTES, 12),
  text: literalOf([...'aaabbc  01A.-()_"/', '\\n'], 14),
  numeral: literalOf([...'0011279.e-+ ', '0x', 'f'], 4),
  string: ['<text>', '<text>', '<bytes>', '<numeral>', '[==[\nx]]\r\ny]==]', '"\\a\\\n\\q\\65"'],
  name: words('id name n x y data opts ts delay attempts a_rather_long_field k1 k2 k3'),
  scalar: ['<number>', '<string>', '<number>', '<string>', 'true', 'false'],
  data: [
    '<scalar>',
    '<scalar>',
    '{}',
    '{<data>}',
    '{<data>, <data>, <data>}',
    '{<name>=<data>, <name>=<data>}',
    '{<name>=<data>, <name>=1, <name>=2, <name>=3, [<text>]=<data>}',
    '{<data>, <name>=<data>}',
  ],
  any: ['<scalar>', '<scalar>', 'nil', '{}'],
  // Mostly what a function wants.
  S: [...Array<string>(12).fill('<string>'), '<any>'],
  N: [...Array<string>(12).fill('<number>'), '<any>'],
  I: [...Array<string>(20).fill('<small>'), 'nil', '{}', '"2"', '1.7'],
  list: [
    '{}',
    '{<small>, <small>, <small>, <small>, <small>, <small>, <small>, <number>}',
    '{<text>, <text>, <text>, <text>}',
    '{<scalar>, <scalar>}',
  ],
  pattern: literalOf(
    [
      ...'aab..()*+-?^$% ',
      ...words('(.) (.-) (%a+) () %a %A %d %s %w+ %p %u %l %x %c %z %1 %. [ab] [^a] [a-c%d] []] [a-] [ %b() %f[%w] %f'),
    ],
    5,
  ),
  replacement: [
    '<text>',
    '"%0%1"',
    '"%2%%"',
    '{a=1, b=false, c={}}',
    'string.upper',
    'function(x, y) return y end',
    '<any>',
  ],
  directive: (r) =>
    `%${r.pick(['', '', ...words('- + # 0 +0 -#'), ' '])}${r.pick(['', '', '5', '20'])}${r.pick(['', '', ...words('. .0 .1 .2 .14 .17 .30')])}${r.pick([...'ddiuoxXeEffggGcsq'])}`,
  unary: words('abs ceil floor sqrt deg rad frexp modf'),
  inexact: words('sin cos tan asin acos atan sinh cosh tanh exp log log10'),
  call: lines(`
    string.byte(<S>, <I>, <I>)
    string.char(<I>, 65, 255)
    string.find(<S>, <pattern>, <I>)
    string.find(<S>, <text>, <I>, true)
    string.match(<text>, <pattern>)
    (<string>):match(<pattern>, <I>)
    string.gsub(<text>, <pattern>, <replacement>)
    string.gsub(<S>, <pattern>, <replacement>, <I>)
    (function() local r = {} for p, q in string.gmatch(<S>, <pattern>) do r[#r + 1] = {p, q} end return r end)()
    string.format('<directive>', <N>)
    string.format('a<directive>%%<directive>', <N>, <N>)
    string.format('%q %5s %.2s', <S>, <S>, <S>)
    string.format(<pattern>, <N>)
    (<string>):sub(<I>, <I>)
    string.rep(<S>, <I>)
    string.upper(<S>) .. string.lower(<S>) .. string.reverse(<S>) .. string.len(<S>)
    tonumber(<any>)
    tonumber(<numeral>)
    tonumber(<numeral>, <small> + 11)
    tostring(<scalar>)
    type(<any>)
    select(<I>, <any>, <any>)
    select('#', <any>, <any>)
    unpack(<list>, <I>, <I>)
    assert(<any>, <S>)
    rawequal(<any>, <any>)
    rawget(rawset({}, <any>, 1), <small>)
    next({<name>=1, <name>=2, <name>=3})
    pcall(error, <scalar>, <small> % 3)
    xpcall(function() return <any> + <any> end, function(e) return {e} end)
    table.concat(<list>, <S>)
    table.concat(<list>, ',', <I>, <I>)
    table.maxn(<list>) + table.getn(<list>)
    table.foreach(<list>, function(k, v) return k == 2 and v or nil end)
    table.foreachi(<list>, function(k, v) return v end)
    (function(l) table.insert(l, <scalar>) table.insert(l, 1, <scalar>) return l, table.remove(l, <I>) end)(<list>)
    (function(l) table.sort(l) return l end)(<list>)
    (function(l) table.sort(l, function(p, q) return p % 3 > q % 3 end) return l end)(<list>)
    math.<unary>(<N>)
    string.format('%.9g', math.<inexact>(<small> / 11 + 0.7))
    math.max(<N>, <N>) - math.min(<N>, <N>, <N>)
    math.fmod(<N>, 3) + math.pow(2, <I>) + math.ldexp(<N>, <I>)
    loadstring('return ' .. <numeral> .. ' +')
  `),
}

const PROGRAMS: Rules = {
  ...VALUES,
  variable: words('a b c a b c t.x t.y G'),
  operator: words('+ - * / % .. == ~= < <= > >= and or and or + -'),
  e: [
    '<variable>',
    '<small>',
    '<variable>',
    '<small>',
    '<e> <operator> <e>',
    '<e> <operator> <e>',
    '(<e> <operator> <e>)',
    ...lines(`
    <any>
    - <e>
    not <e>
    #<string>
    2 ^ <small>
    m <operator> <e>
    m <operator> n
    m[<e>]
    m(<es>)
    f(<es>)
    (f(<es>))
    t:method(<es>)
    (<e>).x
    select('#', <es>)
    ({<es>})[2]
    ({x = <e>, <es>})[<small>]
    (<call>)
  `),
  ],
  es: ['<e>', '<e>', '<e>, <es>', '<e>, f()'],
  s: [
    'say(<es>)',
    '<variable> = <e>',
    '<s>\n<s>',
    '<s>; <s>',
    ...lines(`
    <variable>, <variable> = <es>
    local a, b = <es>
    local c = <es> --[[ ]]
    m.<name> = <e>
    if <e> then <s> elseif <e> then <s> else <s> end
    do <s> end
    for a = <I>, <small> do <s> end
    for b = 2, 1, -0.5 do later[#later + 1] = function() b = b + 1 return b end end
    for a, c in ipairs(<list>) do <s> if <e> then break end end
    for b, c in pairs({<name>=1, <name>=2, <name>=3, <name>=4, <name>=5}) do say(b) <s> end
    do local r = {} r.<name>, r.<name> = 1, 2 r[<text>] = 3 r[<float> + 0.1] = 4 r.<name> = 5 say(r) end
    do local i = 0 while i < 3 and (<e>) do i = i + 1 <s> end end
    do local i = 0 repeat local j = i i = i + 1 <s> until j > 1 or <e> end
    say(pcall(function(a, ...) <s> return <es>, ... end, <es>))
    say(pcall(function(...) <s> return arg.n end, <es>))
    say(pcall(function() local function g() error(<scalar>, 2) end <s> g() end))
    do local co = coroutine.create(function(a) b = coroutine.yield(<es>) <s> return b end) for i = 1, 3 do say(coroutine.resume(co, i)) say(coroutine.status(co)) end end
    for c in coroutine.wrap(function() coroutine.yield(<e>) coroutine.yield(<e>) end) do say(c) end
  `),
  ],
  body: ['<s>\n<s>\nfor _, g in ipairs(later) do say(g(), g()) end\nreturn <es>'],
  program: [
    'return <call>',
    'return <call>',
    'local say, f, m, n = ... local a, b, c, later, t = <small>, <number>, 7, {}, {x = 1, y = "2"} G = 3\nfunction t:method(p) return self.x, p end\n<body>',
  ],
}

const SPLINTERS = [
  ...words(
    'end ( ) { } [ ] [[ [= = , ; . .. ... : " \' \\ 1e 0x ~ @ -- --[[ local function break return until do in \x01 \\300',
  ),
  '\n',
  '',
]

export function randomProgram(random: Random): string {
  return expand(PROGRAMS, 'program', random)
}

/** Likely no Lua any more; only to be compiled, since it may not end. */
export function damaged(source: string, random: Random): string {
  const at = random.below(source.length)
  return source.slice(0, at) + random.pick(SPLINTERS) + source.slice(at + random.pick([0, 1, 4, source.length]))
}
