/**
 * The tester judges troubles on the thread that also carries all traffic between the nodes. An outage fails thousands
 * of similar requests. Without caches, judging them would stall that traffic for longer than a lease, and so cause the
 * next outage.
 */

interface Cache<K, V> {
  get(key: K): V | undefined
  set(key: K, value: V): unknown
}

/** Returns a function that calls `compute` only once for each key. */
export function cached<K, V>(compute: (key: K) => V, cache: Cache<K, NoInfer<V>> = new Map()): (key: K) => V {
  return (key) => {
    let value = cache.get(key)
    if (value === undefined) cache.set(key, (value = compute(key)))
    return value
  }
}
