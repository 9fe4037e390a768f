/**
 * A script's globals: the parts of Lua's standard library that have no outside effects, and the four libraries that
 * Redis adds.
 */
import {baseFunctions} from './lib/base.ts'
import {BIT} from './lib/bit.ts'
import {Cjson} from './lib/cjson.ts'
import {CMSGPACK} from './lib/cmsgpack.ts'
import {COROUTINE} from './lib/coroutine.ts'
import {mathLibrary} from './lib/math.ts'
import {STRING} from './lib/string.ts'
import {STRUCT} from './lib/struct.ts'
import {TABLE} from './lib/table.ts'
import {beginBudget} from './runtime/budget.ts'
import {resetStack} from './runtime/stack.ts'
import {Table} from './runtime/table.ts'
import type {Meter} from './runtime/budget.ts'
import type {Value} from './runtime/value.ts'

export class Environment {
  readonly globals = new Table()
  readonly #cjson = new Cjson()

  /** `seed` is the seed of `math.random`. */
  constructor(seed: number) {
    this.define(baseFunctions(this.globals))
    this.define({coroutine: COROUTINE, math: mathLibrary(seed), string: STRING, table: TABLE})
    this.define({bit: BIT, cjson: this.#cjson.table, cmsgpack: CMSGPACK, struct: STRUCT})
  }

  define(values: Readonly<Record<string, Value>>): void {
    for (const [name, value] of Object.entries(values)) this.globals.set(name, value)
  }

  /** Call this before each run, and `endBudget` after it. Resets the state that an earlier script has left. */
  begin(meter: Meter): void {
    resetStack()
    beginBudget(meter)
    this.#cjson.reset()
  }
}
