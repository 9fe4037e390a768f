/**
 * Loaded libraries of functions. The catalog has their sources. A node runs a library when one of its functions is
 * first called, which registers them all.
 *
 * A library's variables are frozen then (lua/runtime/frozen.ts), so a call can be undone, and run again in any thread
 * or on any node. A call that tries to change them is undone too. From then on the library is *kept*: all its calls run
 * in the node's keeper thread, which has its only live variables, and survives calls that are slow or killed.
 *
 * Several nodes would each have their own variables. So there such a library is refused when it is loaded, or else the
 * call that would change them.
 */
import {LEVEL_10} from '../../../base/feature-level.ts'
import {LibraryLoader, type CompiledLibrary} from './library-loader.ts'
import {Refusal, parseLibrary} from './shebang.ts'
import type {StoredLibrary} from '../../../record/catalog.ts'
import type {ClusterPort} from '../ports.ts'
import type {Compiler, LoadedLibrary, Program} from './program.ts'

/**
 * After loads with this many steps, which allocate at most 200 MB, a node forgets its frozen instances. The old ones
 * keep their memory until V8 collects them.
 */
const LOAD_STEPS_MAX = 25_000_000
const NAME_CHARS_MAX = 100
const WAY_OUT =
  'but each node of a cluster would have its own variables. Keep such state in a key. If it is only a cache, allow it with: CONFIG SET function-variables per-node'

export class Libraries {
  readonly #engine: ClusterPort
  readonly #loader: LibraryLoader
  #known: readonly StoredLibrary[] = []
  /** The libraries, keyed by the lower-case names of their functions. */
  #byFunction = new Map<string, StoredLibrary>()
  readonly #compiled = new WeakMap<StoredLibrary, CompiledLibrary & {readonly library: LoadedLibrary}>()
  #programs = new WeakMap<StoredLibrary, ReadonlyMap<string, Program>>()
  #lastId = 0
  readonly #kept = new Set<LoadedLibrary>()
  /** The ids of the kept libraries that have been deleted or replaced, by name. The keeper frees their variables. */
  readonly retired = new Map<string, number>()

  constructor(runner: Compiler, engine: ClusterPort) {
    this.#engine = engine
    this.#loader = new LibraryLoader(runner, engine.host)
  }

  /** Loads the source, and returns the library as the catalog will store it. May throw a Refusal. */
  examine(source: string): StoredLibrary {
    const {functions, change} = this.#loader.load(this.#loader.compile(source, true))
    if (functions.length === 0) throw new Refusal('ERR No functions registered')
    if (change !== undefined && !this.#mayKeep)
      throw new Refusal(
        `ERR line ${change.line} changes the library's variable ${change.name.slice(0, NAME_CHARS_MAX)}, ${WAY_OUT}`,
      )
    return {name: parseLibrary(source).name, source, functions}
  }

  /** Finds a function by name, and loads its library if necessary. Throws a Refusal if there is no such function. */
  find(libraries: readonly StoredLibrary[], name: string): Program {
    this.follow(libraries)
    const key = name.toLowerCase()
    const stored = this.#byFunction.get(key)
    const program = stored && (this.#programs.get(stored) ?? this.#instantiate(stored)).get(key)
    if (program === undefined) throw new Refusal('ERR Function not found')
    return program
  }

  /** Takes note of the catalog's libraries. */
  follow(libraries: readonly StoredLibrary[]): void {
    if (libraries === this.#known) return
    this.#known = libraries
    this.#byFunction = new Map(
      libraries.flatMap((one) => one.functions.map((own) => [own.name.toLowerCase(), one] as const)),
    )
    const live = new Set(libraries.map((one) => this.#compiled.get(one)?.library))
    for (const library of this.#kept.difference(live)) {
      this.#kept.delete(library)
      this.retired.set(library.name, Math.max(library.id, this.retired.get(library.name) ?? 0))
    }
    if (this.#kept.size > 0 || this.retired.size === 0) return
    this.retired.clear()
    this.#engine.host.scriptThreads.endKeeper()
  }

  /** True if the program must run in the keeper thread. */
  isKept({library}: Program): boolean {
    return this.#kept.size > 0 && library !== undefined && this.#kept.has(library) && this.#mayKeep
  }

  /** Called when a function has tried to change its library's variables. Returns the error if it may not. */
  keep({library, name}: Program): string | null {
    if (!this.#mayKeep) return `ERR the function ${name} changes the variables of its library, ${WAY_OUT}`
    this.#kept.add(library!)
    return null
  }

  /** Below LEVEL_10, some nodes would not refuse, so none does. */
  get #mayKeep(): boolean {
    const {cluster, tuning} = this.#engine
    if (cluster === null || tuning.functionVariables === 'per-node' || cluster.map.level < LEVEL_10) return true
    return cluster.map.members.filter((member) => member?.isVoterOnly === false).length <= 1
  }

  #instantiate(stored: StoredLibrary): ReadonlyMap<string, Program> {
    if (this.#loader.steps >= LOAD_STEPS_MAX) {
      this.#loader.steps = 0
      this.#programs = new WeakMap()
    }
    const compiled = this.#compiled.getOrInsertComputed(stored, () => ({
      ...this.#loader.compile(stored.source, true),
      library: {name: stored.name, id: ++this.#lastId},
    }))
    const {library} = compiled
    const programs = new Map([...this.#loader.load(compiled).programs].map(([key, one]) => [key, {...one, library}]))
    this.#programs.set(stored, programs)
    return programs
  }
}
