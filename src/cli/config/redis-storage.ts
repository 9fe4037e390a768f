/**
 * Redis' directives about disks, as kv's flags. The node is never less durable than Redis would be with the same file.
 *
 * `dir` may be the folder of a real Redis. kv's files have other names than Redis' files, and kv neither reads nor
 * changes those.
 */
import {accessSync, constants, existsSync, globSync} from 'node:fs'
import {dirname, join, resolve} from 'node:path'
import {FSYNC_MODES} from '../../base/fsync-mode.ts'
import {shellQuote} from '../../tools/text/shell-quote.ts'
import {configError, isYes, onlyArgument} from './config-file.ts'
import type {NodeOptions} from '../../node/options.ts'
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
  if (!fsync) return
  const mode = FSYNC_MODES.find((one) => one === onlyArgument(fsync).toLowerCase())
  if (mode === undefined) throw configError(fsync, `appendfsync must be one of ${FSYNC_MODES.join(', ')}`)
  if (mode === 'no' && !values.flags.has('fsync'))
    values.note(fsync, 'appendfsync no counts as everysec, because with fsync no kv keeps no data on disk.')
  values.imply('fsync', mode === 'no' ? 'everysec' : mode, fsync)
}

/**
 * Without directives about disks, Redis saves into its working directory. kv then takes a folder there that is named
 * after the port, so that several nodes can start from one place.
 */
export function withUsualFolder(values: FileValues, options: NodeOptions): NodeOptions {
  const {dataDir, saveFile, fsync, isVoterOnly, standalonePort, port} = options
  if (dataDir !== undefined || saveFile !== undefined || fsync === 'no' || isVoterOnly) return options
  const folder = join(values.file.folder, `kv-data-${standalonePort ?? port}`)
  const why = (standalonePort ?? port) === 0 ? 'no fixed port' : isWritable(folder) ? null : `kv cannot write ${folder}`
  if (why !== null) {
    values.notes.push(`This node loses its data when it stops: the file has no dir, and ${why}. Add dir FOLDER.`)
    return options
  }
  values.notes.push(`The file has no dir, so the node keeps its data in ${folder}. For no files, write: save ""`)
  return {...options, dataDir: folder}
}

function isWritable(folder: string): boolean {
  try {
    accessSync(existsSync(folder) ? folder : dirname(folder), constants.W_OK)
    return true
  } catch {
    return false
  }
}

/**
 * Until a node has run in the data dir: refuses a folder that kv would take for its own, and points out Redis' data.
 * Errors: E_CONFIG.
 */
export function inspectFolder(values: FileValues, dataDir: string | undefined, isLoading: boolean): void {
  const isKnown = dataDir !== undefined && existsSync(join(dataDir, NODE_FILE))
  // A start that failed, as it does while Redis still has the port, leaves NODE_FILE but no log.
  if (isKnown && globSync(`${OWN_FOLDER}/*`, {cwd: dataDir}).length > 0) return
  const given = values.flags.get('data-dir')
  if (!isKnown && given && given.values[0] === dataDir && existsSync(join(dataDir!, OWN_FOLDER))) {
    const hint = `Give kv a folder of its own: data-dir ${join(dataDir!, 'kv')}`
    throw configError(given, `${dataDir} already has an entry named ${OWN_FOLDER}, and kv needs that name`, hint)
  }
  const pathOf = (name: string, usual: string): string =>
    resolve(values.file.folder, values.last(name)?.args[0] ?? usual)
  const appendOnly = values.last('appendonly')
  const logs = [pathOf('appenddirname', 'appendonlydir'), pathOf('appendfilename', 'appendonly.aof')]
  const dump = pathOf('dbfilename', 'dump.rdb')
  const found = (appendOnly && isYes(appendOnly) ? [...logs, dump] : [dump, ...logs]).find(existsSync)
  if (found === undefined || isLoading) return
  values.notes.push(
    `${found} has data of Redis. kv leaves it unchanged and starts without it. To read it, give a node's first start --load ${shellQuote(found)}, or run kv import ${shellQuote(found)} later.`,
  )
}
