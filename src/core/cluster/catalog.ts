/**
 * The scripts and functions of a cluster: a part of the agreed map, so that every node has them, a new or restarted one too. Its entries name the state that
 * they follow, since a proposal may come late or twice. They leave the map's revision alone: no client has to learn of them.
 */
import {sha1} from '../../base/sha1.ts'
import {CATALOG_EVAL_SCRIPTS_MAX, CATALOG_SCRIPTS_MAX, CATALOG_SCRIPT_BYTES_MAX} from '../../constants.ts'
import {isCatalogContent, isTextList} from '../../record/catalog.ts'
import type {CatalogContent, StoredLibrary, StoredScript} from '../../record/catalog.ts'

/** By these a proposer knows that a change was its own, also when a snapshot has brought it. */
const TOKENS_MAX = 256

export type CatalogEntry =
  | {readonly type: 'scripts'; readonly flushes: number; readonly scripts: readonly StoredScript[]}
  | {readonly type: 'scripts-flushed'; readonly flushes: number}
  | {
      readonly type: 'libraries'
      readonly version: number
      readonly token: string
      readonly removed: readonly string[]
      readonly added: readonly StoredLibrary[]
    }

export interface CatalogSnapshot extends CatalogContent {
  readonly flushes: number
  readonly version: number
  readonly tokens: readonly string[]
}

/** What it takes in a snapshot. */
export function storedBytes(value: StoredScript | readonly StoredLibrary[]): number {
  return Buffer.byteLength(JSON.stringify(value))
}

export function isCatalogSnapshot(value: CatalogSnapshot): boolean {
  return (
    isCatalogContent(value) && [value.flushes, value.version].every(Number.isSafeInteger) && isTextList(value.tokens)
  )
}

export class Catalog {
  /** By SHA-1, the oldest first. */
  readonly scripts = new Map<string, StoredScript>()
  scriptBytes = 0
  flushes: number
  /** Another array after each change. */
  libraries: readonly StoredLibrary[]
  /** Changes of the libraries. */
  version: number
  tokens: readonly string[]
  /** Those of the scripts that came by EVAL. */
  readonly #evaluated = new Set<string>()

  constructor({scripts = [], libraries = [], flushes = 0, version = 0, tokens = []}: Partial<CatalogSnapshot> = {}) {
    for (const script of scripts) this.#add(script)
    this.flushes = flushes
    this.libraries = libraries
    this.version = version
    this.tokens = tokens
  }

  /** Null: there is nothing in it. */
  get content(): CatalogContent | null {
    const {scripts, libraries} = this
    return scripts.size + libraries.length === 0 ? null : {scripts: [...scripts.values()], libraries}
  }

  /** Undefined: it was never used. */
  toSnapshot(): CatalogSnapshot | undefined {
    const {content, flushes, version, tokens} = this
    return content || flushes + version > 0
      ? {scripts: [], libraries: [], ...content, flushes, version, tokens}
      : undefined
  }

  apply(entry: CatalogEntry): void {
    if (entry.type === 'libraries') {
      if (entry.version !== this.version) return
      const removed = new Set(entry.removed)
      this.libraries = [...this.libraries.filter(({name}) => !removed.has(name)), ...entry.added]
      this.tokens = [...this.tokens, entry.token].slice(-TOKENS_MAX)
      this.version++
    } else if (entry.flushes !== this.flushes) return
    else if (entry.type === 'scripts') for (const script of entry.scripts) this.#add(script)
    else {
      this.scripts.clear()
      this.#evaluated.clear()
      this.scriptBytes = 0
      this.flushes++
    }
  }

  #add(script: StoredScript): void {
    const {scripts} = this
    const evaluated = this.#evaluated
    const sha = sha1(script.source)
    if (scripts.get(sha)?.isLoaded) return
    if (scripts.has(sha)) this.#remove(sha)
    scripts.set(sha, script)
    this.scriptBytes += storedBytes(script)
    if (!script.isLoaded) evaluated.add(sha)
    while (
      evaluated.size > CATALOG_EVAL_SCRIPTS_MAX ||
      scripts.size > CATALOG_SCRIPTS_MAX ||
      this.scriptBytes > CATALOG_SCRIPT_BYTES_MAX
    ) {
      this.#remove((evaluated.size > 0 ? evaluated : scripts).keys().next().value!)
    }
  }

  #remove(sha: string): void {
    this.scriptBytes -= storedBytes(this.scripts.get(sha)!)
    this.scripts.delete(sha)
    this.#evaluated.delete(sha)
  }
}
