/**
 * Resolves names to locals. Each local gets its own JavaScript variable, `v<number>`, so no name from a script appears
 * in the compiled code.
 */
import type {Lexer} from './lexer.ts'

const LOCALS_MAX = 200

export interface Local {
  readonly name: string
  readonly variable: string
  readonly owner: FunctionScope
  isUsed: boolean
}

export class FunctionScope {
  readonly outer: FunctionScope | null
  readonly line: number
  /** Counts the chunk's functions. */
  readonly number: number
  readonly visible: Local[] = []
  hasVarargs = false
  usesVarargs = false
  /** The number of loops around the statement that is being compiled. */
  loops = 0
  /** An estimate of how many values the function's stack frame holds. */
  slots = 0

  constructor(outer: FunctionScope | null, line: number, number: number) {
    this.number = number
    this.outer = outer
    this.line = line
  }
}

export class Scopes {
  current = new FunctionScope(null, 0, 0)
  readonly #lexer: Lexer
  readonly #byName = new Map<string, Local[]>()
  #variables = 0
  #functions = 0

  constructor(lexer: Lexer) {
    this.#lexer = lexer
  }

  temporary(): string {
    this.current.slots++
    return `v${this.#variables++}`
  }

  declare(name: string): Local {
    const owner = this.current
    if (owner.visible.length === LOCALS_MAX) {
      const where = owner.outer === null ? 'main function' : `function at line ${owner.line}`
      this.#lexer.fail(`${where} has more than ${LOCALS_MAX} local variables`, null)
    }
    const local = {name, variable: this.temporary(), owner, isUsed: false}
    owner.visible.push(local)
    if (!this.#byName.get(name)?.push(local)) this.#byName.set(name, [local])
    return local
  }

  find(name: string): Local | undefined {
    return this.#byName.get(name)?.at(-1)
  }

  /** Runs `compile` in a new block. Locals that it declares are not visible afterwards. */
  inBlock(compile: () => string): string {
    const {visible} = this.current
    const count = visible.length
    const code = compile()
    for (const {name} of visible.splice(count)) this.#byName.get(name)!.pop()
    return code
  }

  inFunction(line: number, compile: () => string): string {
    const outer = this.current
    this.current = new FunctionScope(outer, line, ++this.#functions)
    const code = this.inBlock(compile)
    this.current = outer
    return code
  }
}
