/** Parses expressions by precedence climbing, and emits their code in the same pass. */
import {parseNumber} from '../runtime/number.ts'
import {TAIL} from '../runtime/stack.ts'
import {NIL, binary, commas, indexed, listOf, named, oneValue, site, stringConstant, unary} from './code.ts'
import type {Changes} from './changes.ts'
import type {Expression} from './code.ts'
import type {Lexer} from './lexer.ts'
import type {Scopes} from './scopes.ts'

const PRECEDENCE: ReadonlyMap<string, number> = new Map(
  ['or', 'and', '< <= > >= == ~=', '..', '+ -', '* / %', '', '^'].flatMap((level, i) =>
    level.split(' ').map((operator) => [operator, i + 1] as const),
  ),
)
const UNARY_PRECEDENCE = 7
const LIST_ITEMS_MAX = 250
const TABLE_STEPS = 16

interface Field {
  /** Null: an item of the list. */
  readonly key: Expression | null
  readonly value: Expression
}

export class Expressions {
  /** The cost in steps of the code compiled so far in the current function or loop body. */
  steps = 0
  readonly #lexer: Lexer
  readonly #scopes: Scopes
  readonly #isResumable: boolean
  readonly #changes: Changes | null
  readonly #functionBody: () => string

  constructor(lexer: Lexer, scopes: Scopes, isResumable: boolean, changes: Changes | null, functionBody: () => string) {
    this.#changes = changes
    this.#lexer = lexer
    this.#scopes = scopes
    this.#isResumable = isResumable
    this.#functionBody = functionBody
  }

  list(): Expression[] {
    const items = [this.one()]
    while (this.#lexer.accept(',')) items.push(this.one())
    if (items.length > LIST_ITEMS_MAX) this.#lexer.fail('function or expression too complex')
    return items
  }

  /** An expression whose operators bind more tightly than `limit`. */
  one(limit = 0): Expression {
    const lexer = this.#lexer
    return lexer.nested(() => {
      const isUnary = lexer.is('not') || lexer.is('-') || lexer.is('#')
      let left = isUnary ? unary(lexer.next().kind, this.one(UNARY_PRECEDENCE), lexer.lastLine) : this.#simple()
      this.steps++
      for (;;) {
        const operator = lexer.token.kind
        const precedence = PRECEDENCE.get(operator) ?? 0
        if (precedence <= limit) return left
        lexer.next()
        const right = this.one(operator === '..' || operator === '^' ? precedence - 1 : precedence)
        left = binary(operator, left, right, lexer.lastLine)
      }
    })
  }

  #simple(): Expression {
    const lexer = this.#lexer
    if (lexer.is('<number>')) return {code: String(parseNumber(lexer.next().text)), type: 'number'}
    if (lexer.is('<string>')) return stringConstant(lexer.next().value)
    if (lexer.is('true') || lexer.is('false'))
      return {truth: lexer.is('true'), code: lexer.next().kind, type: 'boolean'}
    if (lexer.accept('nil')) return NIL
    if (lexer.is('{')) return this.#table()
    if (lexer.accept('function')) return {code: this.#functionBody()}
    if (!lexer.is('...')) return this.suffixed()
    if (!this.#scopes.current.hasVarargs) lexer.fail("cannot use '...' outside a vararg function")
    this.#scopes.current.usesVarargs = true
    lexer.next()
    return {code: 'va[0]', results: 'va'}
  }

  variable(): Expression {
    const name = this.#lexer.name()
    const local = this.#scopes.find(name)
    if (local === undefined) return indexed({code: 'G'}, stringConstant(name), this.#lexer.lastLine, 'global')
    local.isUsed = true
    const kind = local.owner === this.#scopes.current ? 'local' : 'upvalue'
    return {code: local.variable, place: local.variable, name: named(kind, name), root: local}
  }

  field(object: Expression, kind?: string): Expression {
    return indexed(object, stringConstant(this.#lexer.name()), this.#lexer.lastLine, kind)
  }

  /** A name or parenthesized expression, with the indexes and calls that follow it. */
  suffixed(): Expression {
    const lexer = this.#lexer
    for (let left = this.#primary(); ; this.steps++) {
      if (lexer.accept('.')) left = this.field(left)
      else if (lexer.is('[')) left = indexed(left, this.#key(), lexer.lastLine)
      else if (lexer.accept(':'))
        left = this.#call(this.field({...left, code: `t=${left.code}`}, 'method'), [{code: 't'}])
      else if (lexer.is('(') || lexer.is('<string>') || lexer.is('{')) left = this.#call(left, [])
      else return left
    }
  }

  #primary(): Expression {
    const lexer = this.#lexer
    const {line} = lexer
    if (lexer.is('<name>')) return this.variable()
    if (!lexer.accept('(')) lexer.fail('unexpected symbol')
    const inner = this.one()
    lexer.close(')', '(', line)
    return oneValue(inner)
  }

  #key(): Expression {
    this.#lexer.expect('[')
    const key = this.one()
    this.#lexer.expect(']')
    return key
  }

  #call(called: Expression, self: readonly Expression[]): Expression {
    const {code, name} = called
    const {line} = this.#lexer
    const args = [...self, ...this.#arguments()]
    this.#changes?.called(this.#scopes, called, args[0], line)
    const call = (callee: string, where: string): string =>
      args.length === 0 ? `at(${where},${callee})()` : `${callee}(${listOf(args, (last) => `at(${where},${last})`)})`
    const results = this.#isResumable
      ? `(yield*${call(`resumableBody(${code})`, site(line, name))})`
      : call(`callable(${code})`, site(line, name))
    const tailCall = (): string =>
      this.#isResumable ? results : call(`tailCallable(${code},d)`, site(line, name, TAIL))
    return {code: `first(${results})`, results, tailCall}
  }

  #arguments(): Expression[] {
    const lexer = this.#lexer
    const {line} = lexer
    if (lexer.is('<string>') || lexer.is('{')) return [this.#simple()]
    if (!lexer.is('(')) lexer.fail('function arguments expected')
    if (line !== lexer.lastLine) lexer.fail('ambiguous syntax (function call x new statement)')
    lexer.next()
    const args = lexer.is(')') ? [] : this.list()
    lexer.close(')', '(', line)
    return args
  }

  #table(): Expression {
    const lexer = this.#lexer
    const {line} = lexer
    const fields: Field[] = []
    lexer.expect('{')
    while (!lexer.is('}')) {
      const isNamed = lexer.is('<name>') && lexer.peek().kind === '='
      const key = isNamed ? stringConstant(lexer.name()) : lexer.is('[') ? this.#key() : null
      if (key !== null) lexer.expect('=')
      fields.push({key, value: this.one()})
      if (!lexer.accept(',') && !lexer.accept(';')) break
    }
    lexer.close('}', '{', line)
    this.steps += TABLE_STEPS
    return {code: tableOf(fields, lexer.lastLine)}
  }
}

function tableOf(fields: readonly Field[], line: number): string {
  if (fields.every(({key}) => key === null)) return `new Table([${listOf(fields.map(({value}) => value))}])`
  const names = new Set(fields.map(({key}) => key?.text))
  if (names.size === fields.length && !names.has(undefined)) {
    return `new Table([],[${commas(fields.map(({key}) => key!.code))}],[${commas(fields.map(({value}) => value.code))}])`
  }
  const last = fields.at(-1)!
  const pairs = (last.key === null ? fields.slice(0, -1) : fields).map(
    ({key, value}) => `${key?.code ?? 'null'},${value.code}`,
  )
  return `construct([${commas(pairs)}],[${last.key === null ? listOf([last.value]) : ''}],${site(line)})`
}
