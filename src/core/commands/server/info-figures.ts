/**
 * Which of a node's statistics add up to those of its cluster. A *counter* only rises, and outlives its node. A *gauge*
 * is the sum over the nodes that are running.
 */
import {sum, type Figures} from '../../execution/stats/ledger.ts'
import {memoryGauges} from './info-memory.ts'
import {clients, cpu} from './info-process.ts'
import {commandCounters, errorCounters, latencyCounters, stats} from './info-stats.ts'
import type {Context} from '../../execution/context.ts'
import type {ClusterFigures} from '../../execution/ports.ts'
import type {Field} from '../../execution/stats/info-field.ts'

/** Fields of INFO clients, stats and cpu. The others there are counters. */
const NOT_ADDED = /^(cluster_connections|instantaneous_eventloop_duration_usec|pubsub(shard)?_(channels|patterns))$/
const GAUGES = new RegExp(
  '^(instantaneous_|tracking_|client_recent_|clients_in_|total_(watched|blocking)_|kv_(slowlog|retry|receipt)_' +
    '|maxclients$|(connected|blocked|pubsub|watching)_clients$)',
)
const LARGEST = 'client_recent_max_output_buffer'

export interface NodeFigures {
  readonly counters: Figures
  readonly gauges: Figures
}

export function nodeFigures(c: Context): NodeFigures {
  const facts = c.engine.host.facts()
  const counters = {...commandCounters(c), ...errorCounters(c), ...latencyCounters(c)}
  const gauges = {...memoryGauges(c, facts)}
  for (const [name, value] of [...clients(c, facts), ...stats(c, facts), ...cpu(facts)])
    if (!NOT_ADDED.test(name) && Number(value) !== 0) (GAUGES.test(name) ? gauges : counters)[name] = Number(value)
  return {counters, gauges}
}

export function addGauges(all: readonly Figures[]): Figures {
  return {...sum(all), [LARGEST]: Math.max(...all.map((gauges) => gauges[LARGEST] ?? 0))}
}

/** Replaces the node's values by the cluster's, with as many decimals. */
export function ofCluster(fields: readonly Field[], cluster: ClusterFigures | null): readonly Field[] {
  if (cluster === null) return fields
  return fields.flatMap(([name, own]): Field[] => {
    if (NOT_ADDED.test(name)) return [[name, own]]
    const figures = GAUGES.test(name) ? cluster.gauges : cluster.counters
    const decimals = typeof own === 'string' ? own.length - own.indexOf('.') - 1 : 0
    return figures === null ? [] : [[name, (figures[name] ?? 0).toFixed(decimals)]]
  })
}

/** The cluster's counters, or the node's own if there are no others. */
export function countersOr(cluster: ClusterFigures | null, own: () => Figures): Figures {
  return cluster === null ? own() : (cluster.counters ?? {})
}
