/**
 * INFO memory. `used_memory` is what keys, values and their tables take; the rest of the process is in
 * `used_memory_rss`.
 */
import type {Context} from '../../execution/context.ts'
import type {HostFacts} from '../../execution/host.ts'
import type {Field} from '../../execution/stats/info-field.ts'
import type {Figures} from '../../execution/stats/ledger.ts'

/** Bytes as Redis shows them to people: `1.50M`. */
function human(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`
  const units = ['K', 'M', 'G', 'T']
  let value = bytes / 1024
  let unit = 0
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024
    unit++
  }
  return `${value.toFixed(2)}${units[unit]!}`
}

/**
 * The bytes that were sent to replicas and data logs, and are not acknowledged yet. A member that is down does not lag:
 * no write waits for it.
 */
export function unacknowledgedBytes({engine: {cluster}}: Context): number {
  const living = cluster?.map.members.filter((member) => member?.isDown === false) ?? []
  return living.reduce((sum, member) => sum + cluster!.links.state(member!.index).unackedBytes, 0)
}

function ratio(part: number, whole: number): string {
  return (whole === 0 ? 1 : part / whole).toFixed(2)
}

function percent(part: number, whole: number): string {
  return `${(whole === 0 ? 100 : (part * 100) / whole).toFixed(2)}%`
}

type MemoryGauges = Readonly<
  Record<
    | `${'used' | 'page' | 'extent' | 'resident' | 'heap' | 'peak' | 'max' | 'client' | 'link' | 'saved'}Bytes`
    | 'unlimited'
    | 'compressed',
    number
  >
>

/** The sizes that add up over the nodes of a cluster. `unlimited` counts the nodes that hold data without a limit. */
export function memoryGauges(c: Context, facts: HostFacts): Figures & MemoryGauges {
  const {keyspace, eviction, stats, cluster} = c.engine
  const {usedBytes, pageBytes, extentBytes} = keyspace.memory.stats()
  const {residentBytes, heapBytes} = facts.memory()
  let clientBytes = 0
  for (const {owedBytes, queuedBytes} of c.engine.host.sessions()) clientBytes += owedBytes + queuedBytes
  return {
    ...{usedBytes, pageBytes, extentBytes, residentBytes, heapBytes, clientBytes},
    peakBytes: Math.max(stats.usedBytesPeak, usedBytes),
    linkBytes: cluster?.links.all.reduce((sum, link) => sum + link.unackedBytes, 0) ?? 0,
    savedBytes: keyspace.compressed.savedBytes,
    compressed: keyspace.compressed.count,
    maxBytes: eviction.maxBytes,
    unlimited: Number(eviction.maxBytes === 0 && !cluster?.self.isVoterOnly),
  }
}

/** `gauges`: the sums of `memoryGauges` over the cluster, to describe that instead of this node. */
export function memory(c: Context, facts: HostFacts, gauges: Figures = memoryGauges(c, facts)): readonly Field[] {
  const {keyspace, eviction, defrag} = c.engine
  const sizes = gauges as MemoryGauges
  const {usedBytes, pageBytes, extentBytes, residentBytes, heapBytes, peakBytes: peak, clientBytes} = sizes
  const maxBytes = sizes.unlimited > 0 ? 0 : sizes.maxBytes
  const {systemBytes} = facts.memory()
  return [
    ['used_memory', usedBytes],
    ['used_memory_human', human(usedBytes)],
    ['used_memory_rss', residentBytes],
    ['used_memory_rss_human', human(residentBytes)],
    ['used_memory_peak', peak],
    ['used_memory_peak_human', human(peak)],
    ['used_memory_peak_perc', percent(usedBytes, peak)],
    ['used_memory_dataset', usedBytes],
    ['used_memory_dataset_perc', percent(usedBytes, usedBytes)],
    ['used_memory_heap', heapBytes],
    ['allocator_allocated', usedBytes],
    ['allocator_active', pageBytes],
    ['allocator_resident', extentBytes],
    ['total_system_memory', systemBytes],
    ['total_system_memory_human', human(systemBytes)],
    ...scriptMemory(c),
    ['maxmemory', maxBytes],
    ['maxmemory_human', human(maxBytes)],
    ['maxmemory_policy', eviction.policy],
    ['allocator_frag_ratio', ratio(pageBytes, usedBytes)],
    ['allocator_frag_bytes', pageBytes - usedBytes],
    ['allocator_rss_ratio', ratio(extentBytes, pageBytes)],
    ['allocator_rss_bytes', extentBytes - pageBytes],
    ['rss_overhead_ratio', ratio(residentBytes, extentBytes)],
    ['rss_overhead_bytes', residentBytes - extentBytes],
    ['mem_fragmentation_ratio', ratio(residentBytes, usedBytes)],
    ['mem_fragmentation_bytes', residentBytes - usedBytes],
    // `maxmemory` is compared with all of `used_memory`.
    ['mem_not_counted_for_evict', 0],
    ['mem_clients_normal', clientBytes],
    ['mem_cluster_links', sizes.linkBytes],
    ['mem_allocator', 'kv-slab'],
    ['active_defrag_running', defrag.isBusy ? 1 : 0],
    ['lazyfree_pending_objects', keyspace.hasGarbage ? 1 : 0],
    ['kv_compressed_values', sizes.compressed],
    ['kv_compression_saved_bytes', sizes.savedBytes],
  ]
}

function scriptMemory(c: Context): Field[] {
  const {cache, catalog} = c.engine.scripting
  const {scripts, scriptBytes, libraries} = catalog
  return [
    // Both count sources: compiled code is part of used_memory_heap.
    ['used_memory_lua', cache.bytes],
    ['used_memory_scripts_eval', scriptBytes],
    ['number_of_cached_scripts', scripts.size + [...cache.shas].filter((sha) => !scripts.has(sha)).length],
    ['number_of_functions', libraries.flatMap(({functions}) => functions).length],
    ['number_of_libraries', libraries.length],
  ]
}
