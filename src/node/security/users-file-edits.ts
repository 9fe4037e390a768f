/**
 * Applies an edit of the users file at the next start, as Redis does. The users belong to the cluster, and a file may
 * be out of date. So only the users whose lines have changed are taken from it. If a user was both edited in the file
 * and changed with `kv user set`, the later change wins.
 *
 * The data dir records the lines that were already processed in users-seen.json:
 *
 *   {"version": 1, "users": [[name, SHA-256 of its rules], ...]}
 */
import {createHash} from 'node:crypto'
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {DEFAULT_USER} from '../../base/user-names.ts'
import {amendUsers} from '../../core/execution/cluster-wide/amend-users.ts'
import {isOpenWith} from '../../core/execution/acl/user-rules.ts'
import {readUsers} from '../../core/execution/acl/users-file.ts'
import {describeErrno, replaceFile} from '../../disk/durable-file.ts'
import type {Engine} from '../../core/engine.ts'
import type {StoredUser} from '../../record/catalog.ts'
import type {NodeLog} from '../log.ts'

const SEEN_FILE = 'users-seen.json'

type Digests = Map<string, string>

function digestsOf(users: readonly StoredUser[]): Digests {
  return new Map(users.map(({name, rules}) => [name, createHash('sha256').update(rules.join(' ')).digest('hex')]))
}

function changedNames(before: Digests, after: Digests): string[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter((name) => before.get(name) !== after.get(name))
}

/** Returns null if users-seen.json is missing or unusable. */
export function readSeenUsers(dataDir: string): Digests | null {
  try {
    const {version, users} = JSON.parse(readFileSync(join(dataDir, SEEN_FILE), 'utf8')) as Record<string, unknown>
    return version === 1 ? new Map(users as [string, string][]) : null
  } catch {
    return null
  }
}

export class UsersFileEdits {
  readonly #engine: Engine
  readonly #dataDir: string | undefined
  readonly #log: NodeLog
  #seen: Digests = new Map()
  #writes = Promise.resolve()

  constructor(engine: Engine, dataDir: string | undefined, log: NodeLog) {
    this.#engine = engine
    this.#dataDir = dataDir
    this.#log = log
  }

  /**
   * `ofFile` has the users in the file at startup. `hadNoUsers` is true if the node returns to a cluster without users.
   */
  begin(ofFile: readonly StoredUser[], hadNoUsers: boolean): void {
    const {users} = this.#engine
    const now = digestsOf(ofFile)
    const seen = this.#dataDir === undefined ? null : readSeenUsers(this.#dataDir)
    const edited = changedNames(seen ?? (hadNoUsers ? new Map<string, string>() : now), now)
    const isOpen = (all: readonly StoredUser[]): boolean => isOpenWith(all, users.nodePassword !== '')
    const closesDefault = now.has(DEFAULT_USER) && !isOpen(ofFile)
    const amendment = (agreed: readonly StoredUser[]): readonly StoredUser[] => {
      // If the file protects the default user and the cluster does not, the file wins even without an edit.
      const names = new Set(closesDefault && isOpen(agreed) ? [...edited, DEFAULT_USER] : edited)
      const isNamed = ({name}: StoredUser): boolean => names.has(name)
      const wanted = ofFile.filter(isNamed)
      if (changedNames(digestsOf(agreed.filter(isNamed)), digestsOf(wanted)).length === 0) return agreed
      return [...agreed.filter((user) => !isNamed(user)), ...wanted]
    }
    const changed = changedNames(digestsOf(users.stored), digestsOf(amendment(users.stored)))
    if (changed.length > 0) this.#log.warn({users: changed}, 'the users file changes these users of the cluster')
    amendUsers(this.#engine, amendment, () => {
      this.#seen = now
      this.#save()
      users.onSettled = (names) => this.#supersede(names)
    })
  }

  /** Resolves when nothing is being written. */
  idle(): Promise<void> {
    return this.#writes
  }

  /** Marks the file's current lines for these users as processed, because the users were changed or saved since. */
  #supersede(names: readonly string[]): void {
    const {host, table, users} = this.#engine
    const ofFile = readUsers(host.usersFile!, table, users.grantsChannels)
    if (typeof ofFile === 'string') return
    const now = digestsOf(ofFile)
    const stale = changedNames(this.#seen, now).filter((name) => names.includes(name))
    for (const name of stale) {
      if (now.has(name)) this.#seen.set(name, now.get(name)!)
      else this.#seen.delete(name)
    }
    if (stale.length > 0) this.#save()
  }

  #save(): void {
    if (this.#dataDir === undefined) return
    const [path, text] = [join(this.#dataDir, SEEN_FILE), JSON.stringify({version: 1, users: [...this.#seen]})]
    this.#writes = this.#writes
      .then(() => replaceFile(path, Buffer.from(text)))
      .catch((error: unknown) =>
        this.#log.warn({path, error: describeErrno(error)}, 'the next start may miss an edit of the users file'),
      )
  }
}
