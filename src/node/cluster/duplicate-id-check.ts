/**
 * Checks that no other node has this node's id, before it resumes from its Raft state. The lock in a copied data dir
 * does not protect the copy. A node started from it would vote and acknowledge in the name of a live node.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {KvError} from '../../errors.ts'
import {ask, type Asker} from './find-peers.ts'

/** The timeout is short, because nodes that start together all run this check, and none of them answers yet. */
const TIMEOUT_MS = 400
/** If loading ends more than this long after the check, the check is repeated. */
const FRESH_MS = 500

/**
 * Checks while the node loads its data, so that the timeout does not add to a short start. Resolves as `loading` does.
 * `others` are the stored addresses of the other members. `lastAt` is this node's previous address, or null if unknown.
 * Errors: those of `loading`, E_DATA_DIR_IN_USE.
 */
export async function requireOnlyWhile<T>(
  loading: Promise<T>,
  others: readonly Address[],
  lastAt: Address | null,
  self: Asker,
): Promise<T> {
  const checking = requireOnly(others, lastAt, self).then(() => performance.now())
  await Promise.allSettled([loading, checking])
  const loaded = await loading
  const checkedAt = await checking
  if (performance.now() - checkedAt > FRESH_MS) await requireOnly(others, lastAt, self)
  return loaded
}

async function requireOnly(others: readonly Address[], lastAt: Address | null, self: Asker): Promise<void> {
  const told = await Promise.all(others.map((address) => ask(address, self, TIMEOUT_MS)))
  const places = [lastAt, ...told.map((answer) => (answer instanceof Error ? null : answer.askerAt))]
  const elsewhere = new Map(
    places.filter((place) => place !== null).map((place) => [formatAddress(place), place] as const),
  )
  elsewhere.delete(formatAddress(self))
  for (const [name, address] of elsewhere) {
    const answer = await ask(address, self, TIMEOUT_MS)
    if (answer instanceof Error || answer.self !== self.id) continue
    throw new KvError(
      'E_DATA_DIR_IN_USE',
      `node ${self.id} runs already, at ${name}: this data dir is a copy of its own`,
      'for one more node name an empty --data-dir; for a new cluster with the same data, write a file with kv backup FILE and add --load FILE to that',
    )
  }
}
