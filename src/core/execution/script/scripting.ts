/**
 * A node's scripts and functions. It also shares scripts that arrived by EVAL with the other nodes. It does that in the
 * background and a few at a time, so that a client that never repeats a script cannot flood the Raft log.
 */
import {Catalog} from '../../cluster/map/catalog.ts'
import {scriptProgram} from './program.ts'
import {Libraries} from './libraries.ts'
import {ScriptCache} from './script-cache.ts'
import {sha1} from '../../../base/native/sha1.ts'
import {SCRIPT_BYTES_MAX} from '../../../constants.ts'
import {Refusal} from './shebang.ts'
import type {Session} from '../session/session.ts'
import type {StoredScript} from '../../../record/catalog.ts'
import type {Script} from './script-cache.ts'
import type {ScriptRunner} from './program.ts'
import type {ClusterPort} from '../ports.ts'

/**
 * Limits for sharing EVAL scripts through Raft: how many may wait, roughly how many bytes one proposal has, and the
 * time between proposals.
 */
const SCRIPT_SHARE_QUEUE_MAX = 128
const SCRIPT_SHARE_BYTES_MAX = 64 * 1024
const SCRIPT_SHARE_MS = 250
/**
 * A script is proposed at most this often, because a catalog that is full of SCRIPT LOAD scripts accepts none from
 * EVAL.
 */
const SHARE_TRIES_MAX = 20
/** For this long after a script's first EVAL, another node's catalog may still lack the script. */
const NEW_SCRIPT_MS = 2_000

export class Scripting<Caller> {
  readonly runner: ScriptRunner<Caller>
  readonly libraries: Libraries
  /** Scripts may call DEBUG. */
  allowsDebug = false
  readonly #engine: ClusterPort
  readonly #cache = new ScriptCache()
  /** The catalog of an engine without a cluster. */
  readonly #ownCatalog = new Catalog()
  #flushes = 0
  /** The scripts that are not in the catalog yet, and how often each was proposed. */
  readonly #unshared = new Map<string, number>()
  #sharedAt = Number.NEGATIVE_INFINITY

  constructor(engine: ClusterPort, runner: ScriptRunner<Caller>) {
    this.#engine = engine
    this.runner = runner
    this.libraries = new Libraries(this.runner, engine)
  }

  get catalog(): Catalog {
    return this.#engine.cluster?.map.catalog ?? this.#ownCatalog
  }

  /** The cache of compiled scripts. It is cleared first if SCRIPT FLUSH has run on any node. */
  get cache(): ScriptCache {
    const {flushes} = this.catalog
    if (flushes !== this.#flushes) this.#cache.clear()
    this.#flushes = flushes
    return this.#cache
  }

  sourceOf(sha: string): string | undefined {
    return (this.cache.get(sha) ?? this.catalog.scripts.get(sha))?.source
  }

  /** The source of a script that this node has and another may lack. */
  newSourceOf(sha: string): string | undefined {
    const [script, shared] = [this.cache.get(sha), this.catalog.scripts.get(sha)]
    if (script === undefined || shared?.isLoaded) return undefined
    return shared === undefined || (this.#engine.cluster?.now ?? 0) - script.compiledAt < NEW_SCRIPT_MS
      ? script.source
      : undefined
  }

  /** True if the script has been in the catalog for so long that every node has it. */
  isEverywhere(sha: string): boolean {
    const shared = this.catalog.scripts.get(sha)
    if (shared === undefined || shared.isLoaded) return shared !== undefined
    return this.cache.get(sha) !== undefined && this.newSourceOf(sha) === undefined
  }

  /** Caches a script that another node is about to get. That node reports the error if it does not compile. */
  keep(source: Buffer): void {
    if (source.length > SCRIPT_BYTES_MAX) return
    try {
      this.compiled(sha1(source), source.toString('latin1'))
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
    }
  }

  /** Returns the cached script, or compiles it. May throw a Refusal. */
  compiled(sha: string, source: string): Script {
    return this.cache.get(sha) ?? this.#compile(sha, source)
  }

  #compile(name: string, source: string): Script {
    const script = {
      program: scriptProgram(this.runner, name, source),
      source,
      compiledAt: this.#engine.cluster?.now ?? 0,
      wasUsed: false,
    }
    this.#cache.add(script)
    return script
  }

  /** Called when the session has closed. */
  forget(session: Session): void {
    this.runner.turns.forget(session)
  }

  /** True if there is more to do at once. */
  work(): boolean {
    return this.runner.turns.work()
  }

  share(sha: string): void {
    const unshared = this.#unshared
    if (unshared.size < SCRIPT_SHARE_QUEUE_MAX && !unshared.has(sha) && !this.catalog.scripts.has(sha))
      unshared.set(sha, 0)
  }

  /** `now`: Unix ms. */
  tick(now: number): void {
    this.runner.running.tick(now)
    this.libraries.follow(this.catalog.libraries)
    const {cluster} = this.#engine
    if (this.#unshared.size === 0 || !cluster?.hasLease || cluster.now - this.#sharedAt < SCRIPT_SHARE_MS) return
    const scripts = this.#nextToShare()
    if (scripts.length === 0) return
    this.#sharedAt = cluster.now
    cluster.propose({type: 'scripts', flushes: this.catalog.flushes, scripts})
  }

  #nextToShare(): StoredScript[] {
    const scripts: StoredScript[] = []
    let bytes = 0
    for (const [sha, tries] of this.#unshared) {
      const source = tries === SHARE_TRIES_MAX || this.catalog.scripts.has(sha) ? undefined : this.sourceOf(sha)
      if (source === undefined) this.#unshared.delete(sha)
      else if (bytes < SCRIPT_SHARE_BYTES_MAX) {
        this.#unshared.set(sha, tries + 1)
        scripts.push({source, isLoaded: false})
        bytes += source.length
      }
    }
    return scripts
  }
}
