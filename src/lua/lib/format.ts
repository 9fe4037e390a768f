/** `string.format`, as printf of the GNU C library writes it. */
import {joined, spend} from '../runtime/budget.ts'
import {formatFloat, toUint64} from '../runtime/number.ts'
import {fail} from '../runtime/stack.ts'
import {badArgument, int64At, numberAt, stringAt, untilZero} from './arguments.ts'
import type {Value} from '../runtime/value.ts'
import type {Args} from './arguments.ts'

const DIRECTIVE = /([-+ #0]*)(\d*)(?:\.(\d*))?([^]?)/y
const FLAGS_MAX = 5
/** `%s` without a precision copies a longer string unchanged, including zero bytes. */
const FORMATTED_CHARS_MAX = 99
const QUOTED: Readonly<Record<string, string>> = {'\r': '\\r', '\0': '\\000'}

interface Directive {
  readonly flags: string
  readonly width: number
  readonly precision: number | undefined
  readonly letter: string
}

export function format(...args: Value[]): Value {
  const template = stringAt(args, 0)
  let text = ''
  for (let at = 0, i = 1; ;) {
    const percent = template.indexOf('%', at)
    if (percent < 0) return joined(text, template.slice(at))
    if (template[percent + 1] === '%') {
      text = joined(text, template.slice(at, percent + 1))
      at = percent + 2
      continue
    }
    if (i >= args.length) badArgument(i, 'no value')
    text = joined(text, template.slice(at, percent) + formatted(directiveAt(template, percent + 1), args, i++))
    at = DIRECTIVE.lastIndex
  }
}

function directiveAt(template: string, at: number): Directive {
  spend(30)
  DIRECTIVE.lastIndex = at
  const [, flags = '', width = '', precision, letter = ''] = DIRECTIVE.exec(template)!
  if (flags.length > FLAGS_MAX) fail('invalid format (repeated flags)')
  if (width.length > 2 || (precision ?? '').length > 2) fail('invalid format (width or precision too long)')
  return {flags, width: Number(width), precision: precision === undefined ? undefined : Number(precision), letter}
}

function formatted(directive: Directive, args: Args, i: number): string {
  const {letter, precision} = directive
  switch (letter) {
    case 'd':
    case 'i':
      return integer(directive, BigInt(int64At(args, i)))
    case 'o':
    case 'u':
    case 'x':
    case 'X':
      return integer(directive, toUint64(numberAt(args, i)))
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
      return float(directive, numberAt(args, i))
    case 'c': {
      const code = numberAt(args, i)
      return untilZero(padded(directive, '', String.fromCharCode(Math.abs(code) < 2 ** 31 ? code & 255 : 0), false))
    }
    case 'q':
      return quoted(stringAt(args, i))
    case 's': {
      const text = stringAt(args, i)
      if (precision === undefined && text.length > FORMATTED_CHARS_MAX) return text
      return padded(directive, '', untilZero(text.slice(0, precision)), false)
    }
    default:
      fail(`invalid option '%${untilZero(letter)}' to 'format'`)
  }
}

function quoted(text: string): string {
  spend(text.length * 16)
  return `"${text.replace(/["\\\n\r\0]/g, (character) => QUOTED[character] ?? `\\${character}`)}"`
}

function integer(directive: Directive, value: bigint): string {
  const {flags, precision, letter} = directive
  const radix = letter === 'o' ? 8 : letter === 'x' || letter === 'X' ? 16 : 10
  const digits = (value === 0n ? '' : (value < 0n ? -value : value).toString(radix)).padStart(precision ?? 1, '0')
  let prefix = letter === 'd' || letter === 'i' ? signOf(flags, value < 0n) : ''
  if (flags.includes('#') && radix === 16 && value !== 0n) prefix = '0x'
  if (flags.includes('#') && radix === 8 && !digits.startsWith('0')) prefix = '0'
  const text = padded(directive, prefix, digits, precision === undefined)
  return letter === 'X' ? text.toUpperCase() : text
}

function float(directive: Directive, value: number): string {
  const {flags, precision = 6, letter} = directive
  const form = letter.toLowerCase() as 'e' | 'f' | 'g'
  const signed = formatFloat(value, form, precision, flags.includes('#'))
  const isNegative = signed.startsWith('-')
  const text = padded(directive, signOf(flags, isNegative), signed.slice(isNegative ? 1 : 0), Number.isFinite(value))
  return letter === form ? text : text.toUpperCase()
}

function signOf(flags: string, isNegative: boolean): string {
  return isNegative ? '-' : flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : ''
}

function padded({flags, width}: Directive, prefix: string, text: string, takesZeros: boolean): string {
  if (flags.includes('-')) return (prefix + text).padEnd(width)
  return takesZeros && flags.includes('0')
    ? prefix + text.padStart(width - prefix.length, '0')
    : (prefix + text).padStart(width)
}
