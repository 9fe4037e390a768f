/** Random programs in lua5.1 and in ours, under one driver that is written in Lua. */
import {execFileSync} from 'node:child_process'
import {compile} from '../../src/lua/compiler/compile.ts'
import {Environment} from '../../src/lua/environment.ts'
import {first} from '../../src/lua/runtime/value.ts'
import {seededRandom} from '../support/random.ts'
import {damaged, randomProgram} from './random-lua.ts'
import type {LuaFunction} from '../../src/lua/runtime/value.ts'

export interface Difference {
  readonly seed: number
  readonly source: string
  readonly want: string
  readonly got: string
}

/** Defines `show`, which makes one line of any values. */
export const SHOW = String.raw`
local function show(...)
  local parts = {}
  for i = 1, select('#', ...) do
    local value = select(i, ...)
    local text = type(value)
    if text == 'table' then
      for k, v in pairs(value) do text = text .. '(' .. show(k, v) .. ')' end
    elseif text == 'number' then text = string.format('%.17g', value + 0)
    elseif text == 'string' then text = '"' .. value:gsub('[^ -~]', function(c) return '\\' .. c:byte() end) .. '"'
    elseif text == 'boolean' then text = tostring(value) end
    parts[i] = text
  end
  return table.concat(parts, ' ')
end
`

const DRIVER = `${SHOW}
local said
local function say(...) said[#said + 1] = show(...) end
local meta = {}
for event in ('add sub mul div mod pow unm concat eq lt index newindex call'):gmatch('%a+') do
  meta['__' .. event] = function(p, q) say(event, type(p), type(q)) return #event end
end
local function run(mode, source)
  local chunk, problem = loadstring(source, '=s')
  if mode == 'c' or not chunk then return show(mode, problem) end
  said = {}
  say(pcall(chunk, say, function(...) return ... end, setmetatable({}, meta), setmetatable({}, meta)))
  return table.concat(said, ' / ')
end
if not io then return run end
for head in io.lines() do print(run(head:sub(1, 1), io.read(tonumber(head:sub(2))) or '')) end
`

/** The sign of NaN is the processor's whim; Lua's compiler takes 0 and -0 for one constant. */
export function comparable(text: string): string {
  return text.replace(/-(nan|0(?![.0])|inf)/gi, '$1')
}

export function differencesFromLua(firstSeed: number, count: number): Difference[] {
  const cases = Array.from({length: count}, (_, i) => {
    const random = seededRandom(firstSeed + i)
    const source = randomProgram(random)
    return random.chance(0.2) ? {mode: 'c', source: damaged(source, random)} : {mode: 'r', source}
  })
  const input = cases.map(({mode, source}) => `${mode}${source.length}\n${source}`).join('')
  const wanted = execFileSync('lua5.1', ['-e', DRIVER], {input, encoding: 'latin1', maxBuffer: 2 ** 28}).split('\n')
  const lua = new Environment(0)
  const run = first(compile(DRIVER, 'driver', lua.globals)()) as LuaFunction
  return cases.flatMap(({mode, source}, i) => {
    lua.begin(() => undefined)
    const [want, got] = [wanted[i]!, first(run(mode, source)) as string]
    return comparable(want) === comparable(got) ? [] : [{seed: firstSeed + i, source, want, got}]
  })
}
