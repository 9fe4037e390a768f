/** Runs the source of a library, which registers its functions. */
import {Changes, laterChange, type OuterChange} from '../../../lua/compiler/changes.ts'
import {library} from '../../../lua/lib/arguments.ts'
import {LimitError, allocate, endBudget, joinedSteps} from '../../../lua/runtime/budget.ts'
import {runAndFreeze} from '../../../lua/runtime/frozen.ts'
import {toText} from '../../../lua/runtime/number.ts'
import {caught} from '../../../lua/runtime/stack.ts'
import {Table} from '../../../lua/runtime/table.ts'
import {NO_VALUES} from '../../../lua/runtime/value.ts'
import {STRICT, commonFields, refuse, errorText} from './redis-library.ts'
import {FLAG_NAMES, NAME, NAME_RULE, Refusal, flagsOf, parseLibrary} from './shebang.ts'
import type {LuaFunction, Value} from '../../../lua/runtime/value.ts'
import type {StoredFunction} from '../../../record/catalog.ts'
import type {Host} from '../host.ts'
import type {Compiler, Program} from './program.ts'

interface Registered extends StoredFunction {
  readonly main: LuaFunction
}

export interface CompiledLibrary {
  readonly source: string
  readonly chunk: LuaFunction
  /** Null if the library's variables are not frozen once it is loaded. */
  readonly changes: Changes | null
}

export interface Instance {
  readonly functions: readonly StoredFunction[]
  /** By their names in lower case. */
  readonly programs: ReadonlyMap<string, Program>
  /** For a frozen library: a place where its functions would change its variables. */
  readonly change: OuterChange | undefined
}

export class LibraryLoader {
  /** The steps of all loads. They bound the memory that the libraries have taken. */
  steps = 0
  readonly #compiler: Compiler
  /**
   * The libraries' global table is empty. Its metatable leads to a few names while a library loads, and to the scripts'
   * globals afterwards.
   */
  readonly #globals = library({})
  readonly #whileLoading: Table
  readonly #whileCalled: Table
  /** The functions that the loading library has registered. Null while no library is loading. */
  #registered: Map<string, Registered> | null = null

  constructor(compiler: Compiler, host: Pick<Host, 'log'>) {
    this.#compiler = compiler
    const redis = library({...commonFields(host), register_function: (...args) => this.#register(args)})
    const few = library({redis, server: redis})
    redis.metatable = few.metatable = STRICT
    this.#whileLoading = library({__index: few})
    this.#whileCalled = library({__index: compiler.globals})
  }

  /** Throws a Refusal. */
  compile(source: string, isFrozen: boolean): CompiledLibrary {
    const changes = isFrozen ? new Changes() : undefined
    const {code} = parseLibrary(source)
    const chunk = this.#compiler.compile(code, 'user_function', this.#globals, 'ERR Error compiling function', changes)
    return {source, chunk, changes: changes ?? null}
  }

  /** Throws a Refusal. */
  load({source, chunk, changes}: CompiledLibrary): Instance {
    const registered = (this.#registered = new Map<string, Registered>())
    let change: OuterChange | undefined
    this.#globals.metatable = this.#whileLoading
    this.#compiler.beginBudget()
    try {
      if (changes === null) chunk()
      else change = laterChange(changes.all, runAndFreeze(chunk))
    } catch (error) {
      this.steps += endBudget() + joinedSteps()
      const text = error instanceof LimitError ? 'ERR FUNCTION LOAD timeout' : errorText(caught(error))
      throw new Refusal(`ERR Error registering functions: ${text}`)
    } finally {
      this.#registered = null
      this.#globals.metatable = this.#whileCalled
    }
    this.steps += endBudget() + joinedSteps()
    const programs = new Map<string, Program>()
    for (const [key, {name, flags, main}] of registered)
      programs.set(key, {name, source, flags: flagsOf(flags), main, isFunction: true})
    const functions = [...registered.values()].map(({name, description, flags}) => ({name, description, flags}))
    return {functions, programs, change}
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
