/**
 * Parses statements and functions, and emits their code in the same pass. Each function call and loop iteration charges
 * its body's cost to the budget.
 */
import {COMPILED_NAME} from '../runtime/calls.ts'
import {bind, commas, conditionOf, listOf, site, store} from './code.ts'
import {Expressions} from './expressions.ts'
import {Scopes} from './scopes.ts'
import type {Changes} from './changes.ts'
import type {Expression, Place} from './code.ts'
import type {Lexer} from './lexer.ts'

/** The most targets of one assignment. Lua 5.1 allows a few less; V8 takes seconds to compile thousands. */
const TARGETS_MAX = 200
const BLOCK_ENDS = new Set(['else', 'elseif', 'end', 'until', '<eof>'])
const CLOSURE_STEPS = 12
/** A function with more code than this may have a large frame. */
const SMALL_FRAME_STEPS_MAX = 1000
/** This many frames of the largest possible function still leave room on the stack. */
const LARGE_FRAMES_MAX = 1

export class Statements {
  readonly #lexer: Lexer
  readonly #scopes: Scopes
  readonly #expressions: Expressions
  readonly #isResumable: boolean
  readonly #changes: Changes | null

  /** `isResumable`: functions become generators, so that they can yield. `changes` is for a chunk to be frozen. */
  constructor(lexer: Lexer, isResumable: boolean, changes: Changes | null) {
    this.#changes = changes
    this.#lexer = lexer
    this.#scopes = new Scopes(lexer)
    this.#isResumable = isResumable
    this.#expressions = new Expressions(lexer, this.#scopes, isResumable, changes, () => this.#function([], lexer.line))
  }

  /** Compiles the whole source as one function. */
  chunk(): string {
    this.#scopes.current.hasVarargs = true
    const code = this.#closure([], () => this.#sequence())
    this.#lexer.expect('<eof>')
    return code
  }

  #function(self: readonly string[], line: number): string {
    const lexer = this.#lexer
    const scopes = this.#scopes
    this.#expressions.steps += CLOSURE_STEPS
    return scopes.inFunction(line, () => {
      const scope = scopes.current
      const parameters = this.#declare([...self, ...this.#parameters()])
      // As in Lua 5.0, a function that does not use `...` finds its varargs in a table.
      const arg = scope.hasVarargs ? scopes.declare('arg') : null
      return this.#closure(parameters, () => {
        const body = this.#sequence()
        lexer.close('end', 'function', line)
        if (!arg?.isUsed) return body
        const value = scope.usesVarargs ? 'undefined' : 'new Table(va,["n"],[va.length])'
        scope.usesVarargs = true
        return `let ${arg.variable}=${value};${body}`
      })
    })
  }

  #parameters(): string[] {
    const lexer = this.#lexer
    const names: string[] = []
    lexer.expect('(')
    for (let isMore = !lexer.is(')'); isMore; isMore = !this.#scopes.current.hasVarargs && lexer.accept(',')) {
      if (lexer.accept('...')) this.#scopes.current.hasVarargs = true
      else names.push(lexer.is('<name>') ? lexer.name() : lexer.fail("<name> or '...' expected"))
    }
    lexer.expect(')')
    return names
  }

  #closure(parameters: readonly string[], compileBody: () => string): string {
    const {code, steps} = this.#costed(compileBody)
    const {usesVarargs, slots} = this.#scopes.current
    const warning = slots > SMALL_FRAME_STEPS_MAX ? `if(d>${LARGE_FRAMES_MAX})stack.hasLargeFrames=true;` : ''
    const head = commas(usesVarargs ? [...parameters, '...va'] : parameters)
    const prologue = this.#changes?.prologue(this.#scopes.current) ?? ''
    const rest = `(${head}){const d=enter(chunk,${steps});let t;${warning}${prologue}${code}return NO_VALUES}`
    return this.#isResumable ? `resumable(function*${rest})` : `(function ${COMPILED_NAME}${rest})`
  }

  #costed(compile: () => string): {readonly code: string; readonly steps: number} {
    const expressions = this.#expressions
    const outer = expressions.steps
    expressions.steps = 1
    const code = compile()
    const {steps} = expressions
    expressions.steps = outer
    this.#scopes.current.slots += steps
    return {code, steps}
  }

  #declare(names: readonly string[]): string[] {
    return names.map((name) => this.#scopes.declare(name).variable)
  }

  #names(): string[] {
    const names = [this.#lexer.name()]
    while (this.#lexer.accept(',')) names.push(this.#lexer.name())
    return names
  }

  #sequence(): string {
    const lexer = this.#lexer
    return lexer.nested(() => {
      let code = ''
      for (let isLast = false; !isLast && !BLOCK_ENDS.has(lexer.token.kind); lexer.accept(';')) {
        isLast = lexer.is('return') || lexer.is('break')
        code += this.#statement()
      }
      return code
    })
  }

  #block(): string {
    return `{${this.#scopes.inBlock(() => this.#sequence())}}`
  }

  #statement(): string {
    const lexer = this.#lexer
    const {line} = lexer
    const closed = (opener: string, code: string): string => {
      lexer.close('end', opener, line)
      return code
    }
    if (lexer.accept('local')) return this.#local()
    if (lexer.accept('if')) return closed('if', this.#if())
    if (lexer.accept('return')) return this.#return()
    if (lexer.accept('for')) return closed('for', this.#for(line))
    if (lexer.accept('while')) return closed('while', this.#while())
    if (lexer.accept('do')) return closed('do', this.#block())
    if (lexer.accept('repeat')) return this.#repeat(line)
    if (lexer.accept('function')) return this.#namedFunction(line)
    if (lexer.accept('break')) return this.#scopes.current.loops > 0 ? 'break;' : lexer.fail('no loop to break')
    const start = this.#expressions.suffixed()
    return start.results === undefined ? this.#assignment(start) : `${start.results};`
  }

  #local(): string {
    const lexer = this.#lexer
    if (lexer.accept('function')) return bind(this.#declare([lexer.name()]), [{code: this.#function([], lexer.line)}])
    const names = this.#names()
    const values = lexer.accept('=') ? this.#expressions.list() : []
    return bind(this.#declare(names), values)
  }

  #namedFunction(line: number): string {
    let target = this.#expressions.variable()
    while (this.#lexer.accept('.')) target = this.#expressions.field(target)
    const isMethod = this.#lexer.accept(':')
    if (isMethod) target = this.#expressions.field(target)
    return this.#guard(target) + store(target.place!, this.#function(isMethod ? ['self'] : [], line), line)
  }

  #guard(target: Expression): string {
    return this.#changes?.assigned(this.#scopes, target, this.#lexer.lastLine) ?? ''
  }

  /**
   * With several targets, their tables and keys are evaluated first, then the values. The targets are assigned from
   * right to left.
   */
  #assignment(start: Expression): string {
    const lexer = this.#lexer
    const scopes = this.#scopes
    let code = ''
    const placeOf = (target: Expression): Place => {
      code += this.#guard(target)
      return target.place ?? lexer.fail('syntax error')
    }
    const places = [placeOf(start)]
    while (lexer.accept(',')) places.push(placeOf(this.#expressions.suffixed()))
    if (places.length > TARGETS_MAX) lexer.fail(`function has more than ${TARGETS_MAX} variables in assignment`, null)
    lexer.expect('=')
    const values = this.#expressions.list()
    if (places.length === 1 && values.length === 1) return code + store(places[0]!, values[0]!.code, lexer.lastLine)
    const held = places.map((place): Place => {
      if (typeof place === 'string') return place
      const [object, key] = [scopes.temporary(), scopes.temporary()]
      code += `let ${object}=${place.object},${key}=${place.key};`
      return {object, key, name: place.name}
    })
    const variables = places.map(() => scopes.temporary())
    const stores = held.map((place, i) => store(place, variables[i]!, lexer.lastLine))
    return code + bind(variables, values) + stores.reverse().join('')
  }

  #return(): string {
    if (BLOCK_ENDS.has(this.#lexer.token.kind) || this.#lexer.is(';')) return 'return NO_VALUES;'
    const values = this.#expressions.list()
    const {code, results, tailCall} = values[0]!
    return `return ${values.length > 1 ? `[${listOf(values)}]` : (tailCall?.() ?? results ?? code)};`
  }

  #condition(): string {
    return conditionOf(this.#expressions.one())
  }

  #if(): string {
    let code = ''
    do {
      code += `if(${this.#condition()})`
      this.#lexer.expect('then')
      code += `${this.#block()}else `
    } while (this.#lexer.accept('elseif'))
    return code + (this.#lexer.accept('else') ? this.#block() : ';')
  }

  #loop(head: string, compileBody: () => string): string {
    const scope = this.#scopes.current
    scope.loops++
    const {code, steps} = this.#costed(() => this.#scopes.inBlock(compileBody))
    scope.loops--
    return `for(${head}){spend(${steps});${code}}`
  }

  #loopBody(): string {
    this.#lexer.expect('do')
    return this.#sequence()
  }

  #while(): string {
    return this.#loop(';;', () => `if(!${this.#condition()})break;${this.#loopBody()}`)
  }

  #repeat(line: number): string {
    return this.#loop(';;', () => {
      const body = this.#sequence()
      this.#lexer.close('until', 'repeat', line)
      return `${body}if(${this.#condition()})break;`
    })
  }

  #for(line: number): string {
    const lexer = this.#lexer
    const names = this.#names()
    const state = [this.#scopes.temporary(), this.#scopes.temporary(), this.#scopes.temporary()]
    if (names.length === 1 && lexer.accept('=')) return this.#numericFor(names, state)
    if (names.length === 1 && !lexer.is('in')) lexer.fail("'=' or 'in' expected")
    lexer.expect('in')
    const [iterator, invariant, control] = state
    const start = bind(state, this.#expressions.list())
    const results = `callable(${iterator})(${invariant},at(${site(line)},${control}))`
    const loop = this.#loop(';;', () => {
      const variables = this.#declare(names)
      const next = bind(variables, [{code: `first(${results})`, results}])
      return `${next}if((${control}=${variables[0]})===undefined)break;${this.#loopBody()}`
    })
    return start + loop
  }

  #numericFor(names: readonly string[], state: readonly string[]): string {
    const lexer = this.#lexer
    const values = [this.#expressions.one()]
    lexer.expect(',')
    values.push(this.#expressions.one(), lexer.accept(',') ? this.#expressions.one() : {code: '1', type: 'number'})
    const checks = ['initial value', 'limit', 'step'].map((role, i) =>
      values[i]!.type === 'number' ? '' : `${state[i]}=loopNumber(${state[i]},"${role}",${site(lexer.line)});`,
    )
    const [i, limit, step] = state
    const head = `${i}=${i}-${step}+${step};${step}>0?${i}<=${limit}:${i}>=${limit};${i}+=${step}`
    const loop = this.#loop(head, () => `let ${this.#declare(names)[0]}=${i};${this.#loopBody()}`)
    return bind(state, values) + checks.join('') + loop
  }
}
