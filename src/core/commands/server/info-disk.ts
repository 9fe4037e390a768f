/**
 * INFO persistence. To Redis' tools, a node with its own log looks like a server with `appendonly yes`. What they call
 * a rewrite is writing new snapshots of buckets, so that old files can be deleted.
 */
import type {Context} from '../../execution/context.ts'
import type {HostFacts} from '../../execution/host.ts'
import type {Field} from '../../execution/stats/info-field.ts'

/** The progress of a node that is loading its log into memory. */
export function loadingFields({now}: Context, {loading}: HostFacts): readonly Field[] {
  if (!loading) return []
  const {startedAt, totalBytes, loadedBytes} = loading
  const elapsedS = (now - startedAt) / 1000
  const leftS = loadedBytes === 0 ? 1 : (elapsedS * (totalBytes - loadedBytes)) / loadedBytes
  return [
    ['loading_start_time', Math.floor(startedAt / 1000)],
    ['loading_total_bytes', totalBytes],
    ['loading_loaded_bytes', loadedBytes],
    ['loading_loaded_perc', ((100 * loadedBytes) / Math.max(1, totalBytes)).toFixed(2)],
    ['loading_eta_seconds', Math.ceil(leftS)],
  ]
}

export function aofFields({engine}: Context, {ownLog}: HostFacts): readonly Field[] {
  const disk = engine.cluster?.disk ?? null
  const isOn = disk?.journal.isOn ?? false
  const {count = 0, lastS = -1, currentS = -1} = ownLog?.rewrites ?? {}
  const fields: Field[] = [
    ['aof_enabled', isOn ? 1 : 0],
    ['aof_rewrite_in_progress', currentS >= 0 || (isOn && disk!.journal.isBusy) ? 1 : 0],
    ['aof_rewrite_scheduled', 0],
    ['aof_last_rewrite_time_sec', lastS],
    ['aof_current_rewrite_time_sec', currentS],
    ['aof_last_bgrewrite_status', ownLog?.isUpkeepOk === false ? 'err' : 'ok'],
    ['aof_rewrites', count],
    ['aof_last_write_status', isOn && disk!.problem !== '' ? 'err' : 'ok'],
    ['aof_last_cow_size', 0],
  ]
  if (!isOn || !ownLog) return fields
  return [
    ...fields,
    ['aof_current_size', ownLog.bytes],
    ['aof_base_size', ownLog.baseBytes],
    ['aof_pending_rewrite', 0],
    ['aof_buffer_length', ownLog.pendingBytes],
    ['aof_pending_bio_fsync', 0],
    ['aof_delayed_fsync', 0],
    ['kv_aof_complete', disk!.journal.isComplete ? 1 : 0],
  ]
}
