/**
 * Compiled scripts by SHA-1. When the cache is full, the least recently run are evicted (second chance). The catalog
 * may still have their source.
 */
import type {Program} from './program.ts'

export const SHA_CHARS = 40
/** The cache's limits: the number of compiled scripts, and the total bytes of their sources. */
export const SCRIPT_CACHE_SCRIPTS_MAX = 1_000
const SCRIPT_CACHE_BYTES_MAX = 8 * 1024 * 1024

export interface Script {
  readonly program: Program
  readonly source: string
  /** Monotonic ms. */
  readonly compiledAt: number
  wasUsed: boolean
}

export class ScriptCache {
  /** The total size of the cached scripts' sources. */
  bytes = 0
  evictedCount = 0
  readonly #scripts = new Map<string, Script>()

  get shas(): Iterable<string> {
    return this.#scripts.keys()
  }

  get(sha: string): Script | undefined {
    const script = this.#scripts.get(sha)
    if (script) script.wasUsed = true
    return script
  }

  add(script: Script): void {
    const scripts = this.#scripts
    this.bytes += script.source.length
    for (const [sha, old] of scripts) {
      if (scripts.size < SCRIPT_CACHE_SCRIPTS_MAX && this.bytes <= SCRIPT_CACHE_BYTES_MAX) break
      scripts.delete(sha)
      if (old.wasUsed) scripts.set(sha, old)
      else {
        this.bytes -= old.source.length
        this.evictedCount++
      }
      old.wasUsed = false
    }
    scripts.set(script.program.name, script)
  }

  clear(): void {
    this.#scripts.clear()
    this.bytes = 0
  }
}
