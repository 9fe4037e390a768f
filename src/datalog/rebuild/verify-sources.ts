/** `kv log verify`: is anything damaged, and how many buckets would `--load` get from these sources together? */
import {stat} from 'node:fs/promises'
import {isRedisPath} from '../../redis-files/locate.ts'
import {verifyLog, type LogReport, type VerifyOptions} from '../reader/log-verify.ts'
import {pathsIn, type Content} from './open-content.ts'
import {chooseNewest, staleAmong, withSources, type Choice} from './sources.ts'

export interface SourceReport {
  readonly path: string
  readonly kind: Content['kind']
  /** Null for a file, which is either valid or causes an error. */
  readonly log: LogReport | null
  readonly buckets: number
  /** Unix ms. */
  readonly lastTime: number
}

export interface SourcesReport extends Pick<Choice, 'missing' | 'unfinished' | 'isOfSeveralSaves'> {
  readonly sources: readonly SourceReport[]
  /** The missing buckets of which there is a stale copy. */
  readonly stale?: readonly number[]
}

/** Errors: as `verifyLog` and `withSources`; E_SAVEFILE and E_BACKUP for a damaged file. */
export async function verifySources(typed: readonly string[], options: VerifyOptions): Promise<SourcesReport> {
  const paths = (await Promise.all(typed.map(pathsIn))).flat()
  const logs = new Map<string, LogReport>()
  for (const path of paths) {
    const isFile = (await stat(path).catch(() => null))?.isFile()
    if (!isFile && !isRedisPath(path)) logs.set(path, await verifyLog(path, options))
  }
  try {
    return await withSources(paths, (sources) => survey(sources, logs))
  } catch (error) {
    // A log may be too damaged to be opened, and its findings say more than that error.
    if ([...logs.values()].every(({isOk}) => isOk)) throw error
    const sources = [...logs].map(([path, log]) => ({path, kind: 'log' as const, log, buckets: 0, lastTime: 0}))
    return {...chooseNewest([]), sources}
  }
}

async function survey(sources: readonly Content[], logs: ReadonlyMap<string, LogReport>): Promise<SourcesReport> {
  const surveys = []
  const reports: SourceReport[] = []
  for (const source of sources) {
    const {path, kind} = source
    const found = await source.survey()
    const {known, lastTime} = found.summary
    surveys.push(found)
    reports.push({path, kind, log: logs.get(path) ?? null, buckets: known.length, lastTime})
  }
  const {missing, unfinished, isOfSeveralSaves} = chooseNewest(surveys)
  return {sources: reports, missing, unfinished, isOfSeveralSaves, stale: staleAmong(sources, missing)}
}
