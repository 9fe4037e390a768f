/** Compiles the expressions of APPLY and FILTER into functions of a row. */
import {SCANNED_BYTES, type Meter} from '../../json/meter.ts'
import {SearchError, excerpt, unsupported} from '../arguments.ts'
import {Scanner} from '../query/scanner.ts'
import {withoutEscapes} from '../text/words.ts'
import {compareValues, isTruthy, parseDouble, sizeOfValue, toNumber, toText, type Value} from '../value.ts'
import {SEARCH_FUNCTIONS} from './functions.ts'

export type Expression = (row: readonly Value[]) => Value
type Operator = (left: Value, right: Expression, row: readonly Value[]) => Value

const NUMBER = /[-+]?(?:inf\b|(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?)/iy
const STRING = /"((?:\\[^]|[^"\\])*)"|'((?:\\[^]|[^'\\])*)'/y
const PROPERTY = /@((?:[\w\x80-\xff]|\\[^])+)/y
/** The binary operators by precedence, from the loosest to the tightest. */
const LEVELS = [/\|\|/y, /&&/y, /[=!<>]=|[<>]/y, /[-+]/y, /[*/%]/y, /\^/y]
/** The bytes that the operators and functions of one expression may read for one row. */
const ROW_BYTES_MAX = 16 * 1024 * 1024

function arithmetic(compute: (a: number, b: number) => number): Operator {
  return (left, right, row) => compute(operand(left), operand(right(row)))
}

function operand(value: Value): number {
  const number = toNumber(value)
  if (number === null) throw new SearchError('Could not convert value to a number')
  return number
}

/** A text is compared with a number as a number. Null is below everything else. */
function comparison(test: (order: number) => boolean, isEquality = false): Operator {
  return (left, right, row) => {
    const other = right(row)
    if (left === null || other === null) return Number(test(Number(left !== null) - Number(other !== null)))
    if (typeof left !== 'number' && typeof other !== 'number') return Number(test(compareValues(left, other)))
    const [a, b] = [toNumber(left), toNumber(other)]
    if (a !== null && b !== null) return Number(test(a === b ? 0 : a - b))
    if (isEquality) return Number(test(1))
    throw new SearchError(`Error converting string '${excerpt(toText(a === null ? left : other))}' to number`)
  }
}

const OPERATORS: Readonly<Record<string, Operator>> = {
  '||': (left, right, row) => Number(isTruthy(left) || isTruthy(right(row))),
  '&&': (left, right, row) => Number(isTruthy(left) && isTruthy(right(row))),
  '==': comparison((order) => order === 0, true),
  '!=': comparison((order) => order !== 0, true),
  '<': comparison((order) => order < 0),
  '<=': comparison((order) => order <= 0),
  '>': comparison((order) => order > 0),
  '>=': comparison((order) => order >= 0),
  '+': arithmetic((a, b) => a + b),
  '-': arithmetic((a, b) => a - b),
  '*': arithmetic((a, b) => a * b),
  '/': arithmetic((a, b) => (b === 0 ? Number.NaN : a / b)),
  '%': arithmetic((a, b) => Math.trunc(a) % Math.trunc(b)),
  // C gives 1 where JavaScript gives NaN.
  '^': arithmetic((a, b) => (a === 1 || (a === -1 && Math.abs(b) === Infinity) ? 1 : a ** b)),
}

export interface ExpressionScope {
  readonly params: ReadonlyMap<string, string>
  readonly meter: Meter
  /** True if a missing property is an error outside of `exists`. */
  readonly needsValues?: true
  /** The place of a property in the row. Throws a SearchError. */
  slotOf(name: string): number
}

/** This function and the compiled expression can both throw a SearchError. */
export function compileExpression(text: string, scope: ExpressionScope): Expression {
  return new Compiler(text, scope).compile()
}

class Compiler {
  readonly #scanner: Scanner
  readonly #scope: ExpressionScope
  #rowBytes = 0
  #isInExists = false

  constructor(text: string, scope: ExpressionScope) {
    this.#scanner = new Scanner(text, /\s+/y, scope.params)
    this.#scope = scope
  }

  compile(): Expression {
    const expression = this.#level(0)
    if (this.#scanner.ahead !== '') throw this.#scanner.error()
    return (row) => {
      this.#rowBytes = 4 * this.#scanner.text.length
      const value = expression(row)
      this.#scope.meter.spend(this.#rowBytes / SCANNED_BYTES)
      return value
    }
  }

  /** A chain of operators is a loop, so that its length needs no stack. */
  #level(level: number): Expression {
    const scanner = this.#scanner
    if (level === LEVELS.length) return scanner.nested(() => this.#operand())
    const first = this.#level(level + 1)
    const rest: [Operator, Expression][] = []
    for (let found; (found = scanner.match(LEVELS[level]!));)
      rest.push([
        OPERATORS[found[0]]!,
        found[0] === '^' ? scanner.nested(() => this.#level(level)) : this.#level(level + 1),
      ])
    return rest.length === 0
      ? first
      : (row) => rest.reduce((left, [operator, right]) => operator(left, right, row), first(row))
  }

  #operand(): Expression {
    const scanner = this.#scanner
    const constant =
      (value: Value): Expression =>
      () =>
        value
    let found
    if ((found = scanner.match(NUMBER))) return constant(parseDouble(found[0]))
    if ((found = scanner.match(STRING))) return constant(withoutEscapes(found[1] ?? found[2]!))
    if ((found = scanner.match(/\$\w+/y))) return constant(scanner.resolve(found[0]))
    if (scanner.match(/null\b/iy)) return constant(null)
    if ((found = scanner.match(/(\w+)\s*\(/y))) return this.#call(found[1]!.toLowerCase())
    if ((found = scanner.match(PROPERTY))) {
      const name = withoutEscapes(found[1]!)
      const slot = this.#scope.slotOf(name)
      const isNeeded = this.#scope.needsValues && !this.#isInExists
      return (row) => {
        if (isNeeded && row[slot] === null) throw new SearchError(`Property \`${excerpt(name)}\` has no value`)
        return this.#counted(row[slot]!)
      }
    }
    if ((found = scanner.match(/[-!]/y))) {
      const inner = this.#level(LEVELS.length)
      return found[0] === '!' ? (row) => Number(!isTruthy(inner(row))) : (row) => -operand(inner(row))
    }
    if (!scanner.take('(')) throw scanner.error()
    const inner = this.#level(0)
    scanner.expect(')')
    return inner
  }

  #call(name: string): Expression {
    if (name === 'matched_terms') throw unsupported('the function matched_terms')
    const called = SEARCH_FUNCTIONS.get(name)
    const arity = name === 'case' ? ([3, 3] as const) : called?.arity
    if (arity === undefined) throw new SearchError(`Unknown function name '${excerpt(name)}'`)
    const args: Expression[] = []
    this.#isInExists = name === 'exists'
    if (!this.#scanner.sees(')'))
      do args.push(this.#level(0))
      while (this.#scanner.take(','))
    this.#scanner.expect(')')
    this.#isInExists = false
    if (args.length < arity[0] || args.length > arity[1])
      throw new SearchError(`Invalid arguments for function '${name}'`)
    // `case` computes only the branch that it takes, because the other may have an error.
    if (called === undefined) return (row) => args[isTruthy(args[0]!(row)) ? 1 : 2]!(row)
    return (row) => this.#counted(called.call(args.map((arg) => arg(row))))
  }

  #counted(value: Value): Value {
    if ((this.#rowBytes += sizeOfValue(value)) > ROW_BYTES_MAX)
      throw new SearchError(`An expression may read at most ${ROW_BYTES_MAX / 2 ** 20} MB for one row`)
    return value
  }
}
