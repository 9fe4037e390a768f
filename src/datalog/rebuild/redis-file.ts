/** An RDB or append-only file as a run of records, so that every tool for backups takes it too. */
import {RECORD_BATCH_BYTES_MAX} from '../../constants.ts'
import {RecordCursor, RecordWriter, readFrame} from '../../record/codec.ts'
import {RedisData} from '../../redis-files/redis-data.ts'
import type {Findings} from '../../redis-files/findings.ts'
import type {FileReader} from './rebuild-file.ts'

export interface RedisOptions {
  /** Keys keep their names, instead of going into databases. */
  readonly isOfCluster?: boolean
  readonly skipsUnsupported?: boolean
  /** Called when all is read. */
  readonly onFindings?: (findings: Findings) => void
}

/** Libraries have their names and sources, but no list of their functions. */
export function redisFile(path: string, {isOfCluster = false, skipsUnsupported, onFindings}: RedisOptions): FileReader {
  return async (visit) => {
    const [writer, cursor, now] = [new RecordWriter(), new RecordCursor(), Date.now()]
    const flush = async (): Promise<void> => {
      const frames = writer.frame()
      for (let verdict = readFrame(frames, 0, frames.length); verdict.kind === 'ok';) {
        cursor.openFrame(frames, verdict.frame)
        await visit(cursor)
        verdict = readFrame(frames, verdict.frame.end, frames.length)
      }
    }
    const afterStep = (): Promise<void> | undefined =>
      writer.pendingBytes > RECORD_BATCH_BYTES_MAX ? flush() : undefined
    const data = await RedisData.open(path)
    const findings = await data.read({isOfCluster, expiredAt: now, afterStep}, writer).finally(() => data.close())
    if (!skipsUnsupported) findings.refuseUnsupported(data.name)
    await flush()
    onFindings?.(findings)
    const libraries = findings.libraries.map((bytes) => {
      const source = bytes.toString('latin1')
      return {name: /^#!.*?\bname=(\w+)/i.exec(source)?.[1] ?? '', source, functions: []}
    })
    const time = Number(findings.aux.get('ctime')) * 1000
    const catalog = {libraries, scripts: [], tagUsers: findings.tagUsers}
    return {time: time > 0 && time < now ? time : now, listsBuckets: false, catalog}
  }
}
