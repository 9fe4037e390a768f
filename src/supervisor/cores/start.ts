/** Decides whether `kv node start` runs a plain node or a supervisor of cores. */
import {KvError} from '../../errors.ts'
import type {LogLevel} from '../../node/logger.ts'
import {coresIn} from '../folder-names.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeOptions, RunningNode} from '../../node/options.ts'

/** Returns undefined for a plain node. `count` is the value of --cores. Errors: E_USAGE. */
export async function starterOfCores(
  count: number | undefined,
  dataDir: string | undefined,
  logLevel: LogLevel,
  isJson = false,
): Promise<((options: NodeOptions, log: NodeLog) => Promise<RunningNode>) | undefined> {
  const before = 1 + Math.max(0, ...(dataDir === undefined ? [] : await coresIn(dataDir)))
  if (before === 1 && (count ?? 1) === 1) return undefined
  if (count === undefined) {
    const text = `The data dir ${dataDir} was written by ${before} cores, and a single node would load only part of it.`
    throw new KvError('E_USAGE', text, `Add --cores ${before}, or --cores 1 to gather the data on one.`)
  }
  const {startCores} = await import('./cores.ts')
  return (options, log) => startCores(options, {count, logLevel, isJson}, log)
}
