/** The catalog as the notes that were written to a log describe it. */
import {assert} from '../../base/assert.ts'
import {decodeCatalog, encodeCatalog, isCatalogNote} from '../../record/catalog.ts'
import {LOG_NOTE} from '../../record/log-entry.ts'
import {isUserChangesNote, withUserChanges} from '../../record/user-changes.ts'

export class LatestCatalog {
  #whole: Buffer | null = null
  #userChanges: Buffer[] = []

  /** The size of the last whole catalog. */
  get headBytes(): number {
    return this.#whole?.length ?? 0
  }

  take(note: Buffer): void {
    if (isUserChangesNote(LOG_NOTE, note)) this.#userChanges.push(Buffer.from(note))
    else if (isCatalogNote(LOG_NOTE, note)) [this.#whole, this.#userChanges] = [Buffer.from(note), []]
  }

  /** Null if no catalog was written. */
  asNote(): Buffer | null {
    if (this.#whole === null || this.#userChanges.length === 0) return this.#whole
    const catalog = withUserChanges(decodeCatalog(this.#whole)!, this.#userChanges.splice(0))
    assert(catalog !== null, 'a node can read its own notes')
    return (this.#whole = encodeCatalog(catalog))
  }
}
