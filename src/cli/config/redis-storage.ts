/**
 * Redis' directives about disks, as kv's flags. The node is never less durable than Redis would be with the same file.
 *
 * `dir` may be the folder of a real Redis. kv's files have other names than Redis' files, and kv does not change those.
 */
import {existsSync} from 'node:fs'
import {join} from 'node:path'
import {FSYNC_MODES} from '../../base/fsync-mode.ts'
import {configError, isYes, onlyArgument} from './config-file.ts'
import type {FileValues} from './file-values.ts'

/** See node/lifecycle/data-dir.ts. */
const NODE_FILE = 'node.json'
const OWN_FOLDER = 'log'

/** Errors: E_CONFIG. */
export function readStorage(values: FileValues): void {
  const [dir, appendOnly, fsync, save] = ['dir', 'appendonly', 'appendfsync', 'save'].map((name) => values.last(name))
  const isAppending = appendOnly ? isYes(appendOnly) : fsync !== undefined
  const isSaving = save !== undefined && save.args.join('') !== ''
  // Without `dir` Redis writes to its working directory.
  const wantsDisk = dir ?? (isAppending ? (appendOnly ?? fsync) : isSaving ? save : undefined)
  if (wantsDisk) values.imply('data-dir', values.file.folder, wantsDisk)
  if (save && !isSaving && !isAppending) {
    values.unused.delete('save')
    return values.imply('fsync', 'no', save)
  }
  values.wantsDisk = isAppending || isSaving
  if (!fsync) return
  const mode = FSYNC_MODES.find((one) => one === onlyArgument(fsync).toLowerCase())
  if (mode === undefined) throw configError(fsync, `appendfsync must be one of ${FSYNC_MODES.join(', ')}`)
  if (mode === 'no' && !values.flags.has('fsync'))
    values.note(fsync, 'appendfsync no counts as everysec, because with fsync no kv keeps no data on disk.')
  values.imply('fsync', mode === 'no' ? 'everysec' : mode, fsync)
}

/** True if the folder is the data dir of a node. */
export function hasNode(folder: string): boolean {
  return existsSync(join(folder, NODE_FILE))
}

/** Refuses a `dir` that has a folder which kv would take for its own. Errors: E_CONFIG. */
export function refuseForeignLog(values: FileValues, dataDir: string | undefined): void {
  const given = values.flags.get('data-dir')
  if (dataDir === undefined || given?.values[0] !== dataDir || hasNode(dataDir)) return
  if (!existsSync(join(dataDir, OWN_FOLDER))) return
  const hint = `Give kv a folder of its own: data-dir ${join(dataDir, 'kv')}`
  throw configError(given, `${dataDir} already has an entry named ${OWN_FOLDER}, and kv needs that name`, hint)
}
