/**
 * For a chunk that will be frozen (runtime/frozen.ts): finds the places where a function changes a variable of an outer
 * function, or a table that it reaches from one. It guards the assignments, and tables guard themselves.
 *
 * A change through another name, such as a parameter, is not found here. It shows only when it happens.
 */
import type {Expression} from './code.ts'
import type {FunctionScope, Local, Scopes} from './scopes.ts'

export interface OuterChange {
  readonly name: string
  readonly line: number
  /** The numbers of the function that makes the change, and of the one that has the variable. */
  readonly by: number
  readonly owner: number
}

/** The functions of the standard library that change the table in their first argument. */
const CHANGERS: ReadonlySet<string> = new Set(['table.insert', 'table.remove', 'rawset'])

export class Changes {
  readonly all: OuterChange[] = []
  /** The functions that make or suffer a change, so that it matters when they run. */
  readonly #watched = new Set<FunctionScope>()

  /** Returns the code that must precede an assignment to the target. */
  assigned({current}: Scopes, {root, place}: Expression, line: number): string {
    if (!this.#note(current, root, line) || typeof place !== 'string') return ''
    return `if(f${root!.owner.number})willChange();`
  }

  called({current}: Scopes, {globalPath = ''}: Expression, first: Expression | undefined, line: number): void {
    if (CHANGERS.has(globalPath)) this.#note(current, first?.root, line)
  }

  /** Returns the code with which the function must begin. Call it after the body is compiled. */
  prologue(scope: FunctionScope): string {
    return this.#watched.has(scope) ? `const f${scope.number}=began(${scope.number});` : ''
  }

  #note(by: FunctionScope, local: Local | undefined, line: number): boolean {
    if (local === undefined || local.owner === by) return false
    this.all.push({name: local.name, line, by: by.number, owner: local.owner.number})
    this.#watched.add(by).add(local.owner)
    return true
  }
}

/**
 * The first change that is meant for the time after the chunk: its variable was created then, and its function has not
 * run yet. `ran` is the result of `runAndFreeze`.
 */
export function laterChange(changes: readonly OuterChange[], ran: ReadonlySet<number>): OuterChange | undefined {
  return changes.find(({by, owner}) => ran.has(owner) && !ran.has(by))
}
