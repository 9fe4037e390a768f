/**
 * Loaded libraries of functions. The catalog has their sources. A node runs a library when one of its functions is
 * first called, which registers them all.
 */
import {library} from '../../../lua/lib/arguments.ts'
import {LimitError, allocate, endBudget, joinedSteps} from '../../../lua/runtime/budget.ts'
import {toText} from '../../../lua/runtime/number.ts'
import {caught} from '../../../lua/runtime/stack.ts'
import {Table} from '../../../lua/runtime/table.ts'
import {NO_VALUES} from '../../../lua/runtime/value.ts'
import {STRICT, commonFields, refuse, errorText} from './redis-library.ts'
import {FLAG_NAMES, NAME, NAME_RULE, Refusal, flagsOf, parseLibrary} from './shebang.ts'
import type {LuaFunction, Value} from '../../../lua/runtime/value.ts'
import type {StoredFunction, StoredLibrary} from '../../../record/catalog.ts'
import type {Host} from '../host.ts'
import type {Program, Compiler} from './program.ts'

/**
 * After this many steps of all functions, which allocate at most 200 MB, a node reloads its libraries. The old
 * instances keep their memory until V8 collects them.
 */
const LIBRARY_STEPS_MAX = 25_000_000

interface Registered extends StoredFunction {
  readonly main: LuaFunction
}

export class Libraries {
  readonly #runner: Compiler
  /**
   * The libraries' global table is empty. Its metatable leads to a few names while a library loads, and to the scripts'
   * globals afterwards.
   */
  readonly #globals = library({})
  readonly #whileLoading: Table
  readonly #whileCalled: Table
  /** The functions that the loading library has registered. Null while no library is loading. */
  #registered: Map<string, Registered> | null = null
  #known: readonly StoredLibrary[] = []
  /** The libraries, keyed by the lower-case names of their functions. */
  #byFunction = new Map<string, StoredLibrary>()
  readonly #chunks = new WeakMap<StoredLibrary, LuaFunction>()
  #programs = new WeakMap<StoredLibrary, ReadonlyMap<string, Program>>()
  #steps = 0

  constructor(runner: Compiler, host: Pick<Host, 'log'>) {
    this.#runner = runner
    const redis = library({...commonFields(host), register_function: (...args) => this.#register(args)})
    const few = library({redis, server: redis})
    redis.metatable = few.metatable = STRICT
    this.#whileLoading = library({__index: few})
    this.#whileCalled = library({__index: runner.globals})
  }

  /** Loads the source, and returns the library as the catalog will store it. May throw a Refusal. */
  examine(source: string): StoredLibrary {
    const registered = this.#load(this.#compile(source))
    if (registered.length === 0) throw new Refusal('ERR No functions registered')
    const functions = registered.map(({name, description, flags}) => ({name, description, flags}))
    return {name: parseLibrary(source).name, source, functions}
  }

  /** Finds a function by name, and loads its library if necessary. Throws a Refusal if there is no such function. */
  find(libraries: readonly StoredLibrary[], name: string): Program {
    if (libraries !== this.#known) {
      this.#known = libraries
      this.#byFunction = new Map(
        libraries.flatMap((one) => one.functions.map((own) => [own.name.toLowerCase(), one] as const)),
      )
    }
    const key = name.toLowerCase()
    const stored = this.#byFunction.get(key)
    const program = stored && (this.#programs.get(stored) ?? this.#instantiate(stored)).get(key)
    if (program === undefined) throw new Refusal('ERR Function not found')
    return program
  }

  /**
   * Counts steps, and has all libraries reloaded after too many. Functions can keep what they allocate in their
   * library's locals, so the steps bound that memory.
   */
  noteSteps(steps: number): void {
    if ((this.#steps += steps + joinedSteps()) < LIBRARY_STEPS_MAX) return
    this.#steps = 0
    this.#programs = new WeakMap()
  }

  /** Has the function's library reloaded. Undoing a first run does not undo its changes to the library's locals. */
  unload({name}: Program): void {
    this.#programs.delete(this.#byFunction.get(name.toLowerCase())!)
  }

  #instantiate(stored: StoredLibrary): ReadonlyMap<string, Program> {
    if (!this.#chunks.has(stored)) this.#chunks.set(stored, this.#compile(stored.source))
    const programs = new Map<string, Program>()
    for (const {name, flags, main} of this.#load(this.#chunks.get(stored)!)) {
      programs.set(name.toLowerCase(), {name, source: stored.source, flags: flagsOf(flags), main, isFunction: true})
    }
    this.#programs.set(stored, programs)
    return programs
  }

  #compile(source: string): LuaFunction {
    return this.#runner.compile(
      parseLibrary(source).code,
      'user_function',
      this.#globals,
      'ERR Error compiling function',
    )
  }

  #load(chunk: LuaFunction): Registered[] {
    const registered = (this.#registered = new Map<string, Registered>())
    this.#globals.metatable = this.#whileLoading
    this.#runner.beginBudget()
    try {
      chunk()
    } catch (error) {
      this.noteSteps(endBudget())
      const text = error instanceof LimitError ? 'ERR FUNCTION LOAD timeout' : errorText(caught(error))
      throw new Refusal(`ERR Error registering functions: ${text}`)
    } finally {
      this.#registered = null
      this.#globals.metatable = this.#whileCalled
    }
    this.noteSteps(endBudget())
    return [...registered.values()]
  }

  #register(args: readonly Value[]): Value[] {
    const registered = this.#registered ?? refuse('redis.register_function can only be called on FUNCTION LOAD command')
    if (args.length < 1 || args.length > 2) refuse('wrong number of arguments to redis.register_function')
    const one = args.length === 1 ? byFields(args[0]) : byPosition(args)
    allocate(one.name.length + (one.description?.length ?? 0))
    if (!NAME.test(one.name)) refuse(NAME_RULE)
    if (registered.has(one.name.toLowerCase())) refuse('Function already exists in the library')
    registered.set(one.name.toLowerCase(), one)
    return NO_VALUES
  }
}

function byPosition([given, main]: readonly Value[]): Registered {
  const name = toText(given) ?? refuse('first argument to redis.register_function must be a string')
  if (typeof main !== 'function') refuse('second argument to redis.register_function must be a function')
  return {name, main, description: null, flags: []}
}

function byFields(fields: Value): Registered {
  if (!(fields instanceof Table)) {
    refuse(
      'calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).',
    )
  }
  const found: {-readonly [Field in keyof Registered]?: Registered[Field]} = {}
  fields.forEach((key, value) => {
    const field =
      toText(key)?.toLowerCase() ?? refuse('named argument key given to redis.register_function is not a string')
    const mustBe = (type: string): never =>
      refuse(`${field} argument given to redis.register_function must be a ${type}`)
    if (field === 'function_name') found.name = toText(value) ?? mustBe('string')
    else if (field === 'description') found.description = toText(value) ?? mustBe('string')
    else if (field === 'callback') found.main = typeof value === 'function' ? value : mustBe('function')
    else if (field === 'flags') found.flags = flagsIn(value)
    else refuse('unknown argument given to redis.register_function')
  })
  return {
    name: found.name ?? refuse('redis.register_function must get a function name argument'),
    main: found.main ?? refuse('redis.register_function must get a callback argument'),
    description: found.description ?? null,
    flags: found.flags ?? [],
  }
}

function flagsIn(list: Value): string[] {
  if (!(list instanceof Table))
    refuse('flags argument to redis.register_function must be a table representing function flags')
  const names = new Set<string>()
  list.forEach((_key, value) =>
    names.add(FLAG_NAMES.find((name) => name === toText(value)?.toLowerCase()) ?? refuse('unknown flag given')),
  )
  return FLAG_NAMES.filter((name) => names.has(name))
}
