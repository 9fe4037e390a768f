/** The string library. */
import {allocate, joined, spend, spendBytes, touch} from '../runtime/budget.ts'
import {STRING_METATABLE, callBack} from '../runtime/calls.ts'
import {isDigit, toText} from '../runtime/number.ts'
import {index} from '../runtime/operators.ts'
import {NATIVE, fail, stack} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {NO_VALUES, first, isTrue, typeName} from '../runtime/value.ts'
import {RESULTS_MAX, badArgument, int32At, int64At, library, stringAt, untilZero} from './arguments.ts'
import {format} from './format.ts'
import {Matcher, NO_MATCH} from './pattern.ts'
import type {Results, Value} from '../runtime/value.ts'
import type {Args} from './arguments.ts'

const SPECIAL = /[$%(*+\-.?[^]/
/** With a longer needle, `indexOf` may take time proportional to the product of both lengths. */
const NEEDLE_CHARS_MAX = 32

/** Converts a position that may count from the end to one that counts from 1. 0 is before the beginning. */
function absolute(position: number, text: string): number {
  return position >= 0 ? position : Math.max(0, text.length + position + 1)
}

function range(text: string, from: number, to: number): string {
  return text.slice(Math.max(absolute(from, text), 1) - 1, absolute(to, text))
}

function byte(...args: Value[]): Results {
  const text = stringAt(args, 0)
  const from = int64At(args, 1, 1)
  const part = range(text, from, int64At(args, 2, from))
  if (part.length === 1) return part.charCodeAt(0)
  if (part.length + args.length > RESULTS_MAX) fail('stack overflow (string slice too long)')
  spend(part.length)
  return [...Buffer.from(part, 'latin1')]
}

function char(...args: Value[]): Value {
  const codes = args.map((_, i) => {
    const code = int32At(args, i)
    return code === (code & 255) ? code : badArgument(i, 'invalid value')
  })
  return String.fromCharCode(...codes)
}

function rep(...args: Value[]): Value {
  const text = stringAt(args, 0)
  const count = Math.max(0, int32At(args, 1))
  allocate(text.length * count)
  return text.repeat(count)
}

function bytesAt(args: Args): Buffer {
  const text = stringAt(args, 0)
  spend(text.length + 30)
  return Buffer.from(text, 'latin1')
}

/** Flips the case of the 26 letters from code `a` on. JavaScript's own methods would also change non-ASCII bytes. */
function recased(bytes: Buffer, a: number): string {
  for (let i = 0; i < bytes.length; i++) if (bytes[i]! >= a && bytes[i]! < a + 26) bytes[i]! ^= 32
  return bytes.toString('latin1')
}

function findPlain(text: string, needle: string, from: number): Results {
  const head = needle.slice(0, NEEDLE_CHARS_MAX)
  for (let start = from; ;) {
    const at = text.indexOf(head, start)
    spendBytes((at < 0 ? text.length : at) - start + needle.length)
    if (at < 0) return undefined
    if (text.slice(at, at + needle.length) === needle) return [at + 1, at + needle.length]
    start = at + 1
  }
}

function search(args: Args, wantsPlace: boolean): Results {
  const text = stringAt(args, 0)
  const pattern = stringAt(args, 1)
  const start = Math.min(Math.max(absolute(int64At(args, 2, 1), text) - 1, 0), text.length)
  if (wantsPlace && (isTrue(args[3]) || !SPECIAL.test(untilZero(pattern)))) return findPlain(text, pattern, start)
  const matcher = new Matcher(text, pattern)
  for (let at = start; at <= (matcher.isAnchored ? start : text.length); at++) {
    const end = matcher.matchAt(at)
    if (end === NO_MATCH) continue
    if (!wantsPlace) return matcher.captures(at, end)
    return matcher.hasCaptures ? [at + 1, end, ...matcher.captures(at, end)] : [at + 1, end]
  }
  return undefined
}

function gmatch(...args: Value[]): Value {
  const text = stringAt(args, 0)
  const matcher = new Matcher(text, stringAt(args, 1), false)
  let next = 0
  return () => {
    for (let at = next; at <= text.length; at++) {
      const end = matcher.matchAt(at)
      if (end === NO_MATCH) continue
      next = Math.max(end, at + 1)
      return matcher.captures(at, end)
    }
    return NO_VALUES
  }
}

function gsub(...args: Value[]): Results {
  const text = stringAt(args, 0)
  const matcher = new Matcher(text, stringAt(args, 1))
  const limit = int32At(args, 3, text.length + 1)
  const replace = replacer(text, matcher, args[2])
  let [result, count, copied] = ['', 0, 0]
  for (let at = 0; count < limit && at <= (matcher.isAnchored ? 0 : text.length);) {
    const end = matcher.matchAt(at)
    if (end !== NO_MATCH) {
      result = joined(result, text.slice(copied, at) + replace(at, end))
      copied = end
      count++
    }
    at = Math.max(end, at + 1)
  }
  return [joined(result, text.slice(copied)), count]
}

function replacer(text: string, matcher: Matcher, how: Value): (from: number, to: number) => string {
  const template = toText(how)
  if (template !== undefined) {
    touch(template)
    return (from, to) => expanded(template, (i) => (i === 0 ? text.slice(from, to) : matcher.capture(i - 1, from, to)))
  }
  if (typeof how !== 'function' && !(how instanceof Table)) badArgument(2, 'string/function/table expected')
  const lookUp = (key: Value): Value => index(how, key, stack.depth, NATIVE)
  return (from, to) => {
    const value = first(
      how instanceof Table
        ? callBack(lookUp, matcher.capture(0, from, to))
        : callBack(how, ...matcher.captures(from, to)),
    )
    if (!isTrue(value)) return text.slice(from, to)
    return toText(value) ?? fail(`invalid replacement value (a ${typeName(value)})`)
  }
}

function expanded(template: string, capture: (i: number) => string | number): string {
  let result = ''
  for (let at = 0; ;) {
    const percent = template.indexOf('%', at)
    if (percent < 0) return joined(result, template.slice(at))
    const escaped = template[percent + 1] ?? '\0'
    const piece = isDigit(escaped.charCodeAt(0)) ? capture(Number(escaped)) : escaped
    result = joined(result, `${template.slice(at, percent)}${piece}`)
    at = percent + 2
  }
}

export const STRING = library({
  ...{byte, char, format, gmatch, gsub, rep},
  dump: () => fail('unable to dump given function'),
  find: (...args) => search(args, true),
  gfind: gmatch,
  len: (...args) => stringAt(args, 0).length,
  lower: (...args) => recased(bytesAt(args), 65),
  match: (...args) => search(args, false),
  reverse: (...args) => bytesAt(args).reverse().toString('latin1'),
  sub: (...args) => range(stringAt(args, 0), int64At(args, 1), int64At(args, 2, -1)),
  upper: (...args) => recased(bytesAt(args), 97),
})

STRING_METATABLE.set('__index', STRING)
STRING_METATABLE.isReadonly = true
