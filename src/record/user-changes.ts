/**
 * A change of a few users. From level 10 on, a log has such a note in place of the whole catalog, so that it does not
 * grow with the square of the number of users.
 */
import {LOG_NOTE} from './log-entry.ts'
import {isTextList, isUserList, type RecordedCatalog, type StoredUser} from './catalog.ts'

export interface UserChanges {
  /** Names. A changed user is removed, and added again. */
  readonly removed: readonly string[]
  readonly added: readonly StoredUser[]
}

const NOTE_HEAD = Buffer.from('{"changedUsers":')

/** An edit keeps the other users' objects and their order, so it is enough to compare identities. */
export function changesBetween(before: readonly StoredUser[], after: readonly StoredUser[]): UserChanges {
  const removed: string[] = []
  let kept = 0
  for (const user of before) {
    if (user === after[kept]) kept++
    else removed.push(user.name)
  }
  return {removed, added: after.slice(kept)}
}

/** `version` is that of the catalog afterwards. */
export function encodeUserChanges(changedUsers: UserChanges, version: number | undefined): Buffer {
  return Buffer.from(JSON.stringify({changedUsers, version}))
}

export function isUserChangesNote(kind: number, body: Buffer): boolean {
  return kind === LOG_NOTE && body.subarray(0, NOTE_HEAD.length).equals(NOTE_HEAD)
}

function decode(body: Buffer): {changedUsers: UserChanges; version: number} | null {
  try {
    const note = JSON.parse(body.toString()) as {changedUsers: UserChanges; version: number}
    return isTextList(note.changedUsers.removed) && isUserList(note.changedUsers.added) ? note : null
  } catch {
    return null
  }
}

/** The catalog after these notes. Null if one is not valid. */
export function withUserChanges(catalog: RecordedCatalog, notes: readonly Buffer[]): RecordedCatalog | null {
  const users = new Map(catalog.users?.map((user) => [user.name, user]))
  let result = catalog
  for (const body of notes) {
    const note = decode(body)
    if (note === null) return null
    for (const name of note.changedUsers.removed) users.delete(name)
    for (const user of note.changedUsers.added) users.set(user.name, user)
    result = {...catalog, version: note.version}
  }
  return notes.length === 0 ? catalog : {...result, users: [...users.values()]}
}

/** Returns the body of a log entry without password hashes, so that it can be shown. */
export function withoutPasswords(kind: number, body: Buffer): Buffer {
  return kind === LOG_NOTE ? Buffer.from(body.toString().replaceAll(/"#[0-9a-f]{64}",?/g, '')) : body
}
