/**
 * Fragments of the generated JavaScript. In all of them `d` is the function's depth, `t` a temporary that is read right
 * after it is set, `va` the varargs and `G` the globals. All other names are locals (scopes.ts), flags (changes.ts) or
 * belong to the runtime (compile.ts). A script's bytes enter the code only through `literal`.
 */
import type {Local} from './scopes.ts'

export interface Expression {
  /** Code that evaluates to one value. It needs no parentheses as an operand. */
  readonly code: string
  /** The value's type, if known at compile time. */
  readonly type?: 'nil' | 'boolean' | 'number' | 'string'
  /** The value of a boolean constant. */
  readonly truth?: boolean | undefined
  /** Code that tests whether the value is true, if there is a shorter way than through `code`. */
  readonly condition?: string
  /** For a call or `...`: code that evaluates to all results. */
  readonly results?: string | undefined
  /** For a call: like `results`, but in tail position. */
  readonly tailCall?: (() => string) | undefined
  /** The expression's name in error messages, such as `local 'x'`. */
  readonly name?: string
  /** The value of a string constant. */
  readonly text?: string
  /** The variable that the expression is, or from which it is reached by indexing alone. */
  readonly root?: Local | undefined
  /** For a global or a field of one: its names, such as `table.insert`. */
  readonly globalPath?: string | undefined
  /** The target of an assignment to this expression. */
  readonly place?: Place | undefined
}

export type Place = string | {readonly object: string; readonly key: string; readonly name: string | undefined}

const NAME_CHARS_MAX = 200

export const NIL: Expression = {code: 'undefined', type: 'nil'}

export function literal(text: string): string {
  return JSON.stringify(text)
}

export function stringConstant(text: string): Expression {
  return {code: literal(text), type: 'string', text}
}

/** The last two arguments of an operator: see runtime/stack.ts. */
export function site(line: number, one = '', other = ''): string {
  return `d,${literal(other === '' ? `${line}|${one}` : `${line}|${one}|${other}`)}`
}

export function named(kind: string, name: string): string {
  return `${kind} '${name.length > NAME_CHARS_MAX || name.includes('|') ? '?' : name.split('\0', 1)[0]}'`
}

/** Limits the expression to one value, as parentheses do in Lua. */
export function oneValue(expression: Expression): Expression {
  return {...expression, results: undefined, tailCall: undefined, place: undefined}
}

export function conditionOf({code, type, condition}: Expression): string {
  return condition ?? (type === 'boolean' ? code : `isTrue(${code})`)
}

/** Joins the pieces with commas. Unlike `join` this copies nothing, so nesting does not multiply the work. */
export function commas(pieces: readonly string[]): string {
  return pieces.length === 0 ? '' : pieces.reduce((list, piece) => `${list},${piece}`)
}

/** Code for array items or arguments. The last item expands to all its results, and `wrap` is applied to its code. */
export function listOf(items: readonly Expression[], wrap = (code: string): string => code): string {
  const last = items.at(-1)
  if (last === undefined) return ''
  const end = last.results === undefined ? wrap(last.code) : `...${wrap(`spread(${last.results})`)}`
  return commas([...items.slice(0, -1).map(({code}) => code), end])
}

/** Declares the variables and assigns the values. There may be more or fewer values than variables. */
export function bind(variables: readonly string[], values: readonly Expression[]): string {
  const last = values.length - 1
  const results = variables.length > values.length ? values[last]?.results : undefined
  const declarations = variables.map((variable, i) => {
    if (results === undefined || i < last) return `${variable}=${(values[i] ?? NIL).code}`
    return `${variable}=${i === last ? `(t=all(${results}))` : 't'}[${i - last}]`
  })
  return values.slice(variables.length).reduce((code, extra) => `${code}${extra.code};`, `let ${commas(declarations)};`)
}

export function store(place: Place, value: string, line: number): string {
  if (typeof place === 'string') return `${place}=${value};`
  return `assign(${place.object},${place.key},${value},${site(line, place.name)});`
}

const OPERATORS: Readonly<Record<string, string>> = {
  '+': 'add',
  '-': 'subtract',
  '*': 'multiply',
  '/': 'divide',
  '%': 'modulo',
  '^': 'exponentiate',
  '..': 'concat',
}
const COMPARISONS: Readonly<Record<string, string>> = {'<': 'less', '<=': 'atMost', '>': 'greater', '>=': 'atLeast'}

export function binary(operator: string, a: Expression, b: Expression, line: number): Expression {
  if (operator === 'and' || operator === 'or') return logical(operator, a, b)
  if (operator === '~=') return unary('not', binary('==', a, b, line), line)
  const isShort = (a.text ?? b.text ?? '').length <= NAME_CHARS_MAX
  if (operator === '==' && (a.type ?? b.type) && isShort) return {code: `(${a.code}===${b.code})`, type: 'boolean'}
  const name = OPERATORS[operator]
  if (name === undefined) {
    return {code: `${COMPARISONS[operator] ?? 'equal'}(${a.code},${b.code},${site(line)})`, type: 'boolean'}
  }
  const isNumeric = a.type === 'number' && b.type === 'number' && operator !== '..'
  if (isNumeric && '+-*/'.includes(operator)) {
    return {code: `(${a.code}${operator}${b.code})`, type: 'number'}
  }
  return {code: `${name}(${a.code},${b.code},${site(line, a.name, b.name)})`, ...(isNumeric && {type: 'number'})}
}

/**
 * An expression's truth at compile time, or undefined if unknown. Needed because Lua's errors name the other operand of
 * an `and` or `or` that a constant decides.
 */
function truthOf({type, truth}: Expression): boolean | undefined {
  return type === undefined || type === 'boolean' ? truth : type !== 'nil'
}

function logical(operator: 'and' | 'or', a: Expression, b: Expression): Expression {
  const condition = `(${conditionOf(a)}${operator === 'and' ? '&&' : '||'}${conditionOf(b)})`
  if (truthOf(a) === (operator === 'and')) return {...oneValue(b), code: `(${a.code},${b.code})`, condition}
  if (a.type === 'boolean' && b.type === 'boolean') return {code: condition, type: 'boolean'}
  return {code: `(isTrue(t=${a.code})?${operator === 'and' ? `${b.code}:t` : `t:${b.code}`})`, condition}
}

export function unary(operator: string, a: Expression, line: number): Expression {
  if (operator === 'not')
    return {code: `(!${conditionOf(a)})`, type: 'boolean', truth: truthOf(a) === undefined ? undefined : !truthOf(a)}
  if (operator === '#') return {code: `length(${a.code},${site(line, a.name)})`, type: 'number'}
  return a.type === 'number'
    ? {code: `(-${a.code})`, type: 'number'}
    : {code: `negate(${a.code},${site(line, a.name)})`}
}

export function indexed(object: Expression, key: Expression, line: number, kind = 'field'): Expression {
  return {
    code: `index(${object.code},${key.code},${site(line, object.name)})`,
    name: named(kind, key.text ?? '?'),
    root: object.root,
    globalPath: kind === 'global' ? key.text : object.globalPath && `${object.globalPath}.${key.text}`,
    place: {object: object.code, key: key.code, name: object.name},
  }
}
