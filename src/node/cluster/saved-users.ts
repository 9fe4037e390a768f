/**
 * Decides when the users in the data dir's facts are written again. A restarted node goes by them until it is admitted.
 * Each write has all users, so new users may wait for a time that grows with that number. Any other change may take a
 * permission away, and is due at once.
 */
import {DEFAULT_USER} from '../../base/user-names.ts'
import {changesBetween} from '../../record/user-changes.ts'
import type {StoredUser} from '../../record/catalog.ts'

const WAIT_MS_PER_USER = 5

export class SavedUsers {
  readonly users: readonly StoredUser[]
  readonly #savedMs = performance.now()

  constructor(users: readonly StoredUser[]) {
    this.users = users
  }

  areDue(current: readonly StoredUser[]): boolean {
    if (current === this.users) return false
    const {removed, added} = changesBetween(this.users, current)
    if (removed.length > 0 || added.some(({name}) => name === DEFAULT_USER)) return true
    return performance.now() - this.#savedMs >= WAIT_MS_PER_USER * this.users.length
  }
}
