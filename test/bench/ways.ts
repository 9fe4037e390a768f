/** Ways to the same work, measured side by side. */
import {cpuUs, median, redisBenchmark} from './processes.ts'
import type {Cell} from './report.ts'

export const KEYS = 100_000
const VALUE = 'v'.repeat(64)

export interface Way {
  readonly name: string
  readonly port: number
  readonly pids: readonly number[]
  /** Of redis-benchmark. */
  readonly flags?: readonly string[]
}

/** The ways take turns; the first round warms them up. Each figure is followed by its ratio to the first way's. */
export function compare<W extends Way>(ways: readonly W[], rounds: number, measure: (way: W) => number): Cell[] {
  const samples = Array.from({length: rounds + 1}, () => ways.map(measure)).slice(1)
  return ways.map((_, i) => {
    const ratio = median(samples.map((round) => round[i]! / round[0]!))
    return `${median(samples.map((round) => round[i]!)).toFixed(2)} (${ratio.toFixed(2)})`
  })
}

export function cpuRows(ways: readonly Way[], rounds: number): Cell[][] {
  const usedUs = ({pids}: Way): number => pids.reduce((sum, pid) => sum + cpuUs(pid), 0)
  return (
    [
      [16, 1_000_000],
      [1, 100_000],
    ] as const
  ).flatMap(([pipeline, requests]) =>
    [['SET', VALUE], ['GET']].map(([name, ...rest]) => [
      `${name} -P ${pipeline}, CPU us`,
      ...compare(ways, rounds, (way) => {
        const began = usedUs(way)
        redisBenchmark(way.port, requests, pipeline, KEYS, [...(way.flags ?? []), name!, 'key:__rand_int__', ...rest])
        return (usedUs(way) - began) / requests
      }),
    ]),
  )
}
