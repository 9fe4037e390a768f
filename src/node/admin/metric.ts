/** The definition of a metric, and helpers that all lists of metrics share. */
import type {ClusterView} from '../../core/execution/topology/view.ts'
import type {Engine} from '../../core/engine.ts'
import type {HostFacts} from '../../core/execution/host.ts'
import type {Family, Point} from './metrics-text.ts'
import type {ProcessMeter} from './process-meter.ts'

/** The inputs of all metrics, gathered once for each scrape. */
export interface Sources {
  readonly engine: Engine
  readonly facts: HostFacts
  readonly view: ClusterView
  readonly meter: ProcessMeter
  /** The number of connected clients. */
  readonly clients: number
}

export interface Metric {
  readonly name: string
  readonly type: Family['type']
  readonly help: string
  /** The names of the metric's labels, for the documentation. */
  readonly labels?: string
  /** Returns null or an empty list if the metric does not apply to this node. The metric is then omitted. */
  readonly read: (sources: Sources) => number | readonly Point[] | null
}

export function flag(isSo: boolean): number {
  return isSo ? 1 : 0
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
