/**
 * Resolves a path to its files: one RDB or append-only file, or the files that the manifest of an append-only folder
 * lists.
 */
import {closeSync, existsSync, openSync, readFileSync, readSync, readdirSync, statSync} from 'node:fs'
import {basename, dirname, join} from 'node:path'
import {decodeText} from '../disk/text-file.ts'
import {KvError} from '../errors.ts'
import {versionOfMagic} from '../rdb/format.ts'
import {STDIN, isGzip} from './file-bytes.ts'

export const HEAD_BYTES = 64
const MANIFEST = '.manifest'
const MANIFEST_BYTES_MAX = 1024 * 1024
/** Redis' default names for the append-only folder, the append-only file and the RDB file. */
const USUAL_NAMES = ['appendonlydir', 'appendonly.aof', 'dump.rdb']

/** An append-only file begins with a command or a timestamp, unless it begins with an RDB. */
export function beginsWithCommand(head: Buffer): boolean {
  return /^(\*\d*(\r\n|\r?$)|#TS:)/.test(head.toString('latin1'))
}

function manifestsIn(folder: string): string[] {
  return readdirSync(folder).flatMap((name) =>
    name.endsWith(MANIFEST) && !/^temp-/.test(name) ? join(folder, name) : [],
  )
}

function headOf(path: string): Buffer {
  const [fd, head] = [openSync(path, 'r'), Buffer.alloc(HEAD_BYTES)]
  try {
    return head.subarray(0, readSync(fd, head))
  } finally {
    closeSync(fd)
  }
}

/** True if the path is not one of kv's own files, and may be one of Redis'. Reads nothing from a pipe. */
export function isRedisPath(path: string): boolean {
  if (path === STDIN) return true
  try {
    const found = statSync(path)
    if (found.isDirectory()) return manifestsIn(path).length > 0 || usualIn(path).length > 0
    if (!found.isFile()) return found.isFIFO()
    const head = headOf(path)
    return isOfRedis(head) || path.endsWith(MANIFEST) || (head.length === 0 && path.endsWith('.aof'))
  } catch {
    return false
  }
}

function isOfRedis(head: Buffer): boolean {
  return versionOfMagic(head) !== null || beginsWithCommand(head) || isGzip(head)
}

function usualIn(folder: string): string[] {
  return USUAL_NAMES.map((name) => join(folder, name)).filter((path) => existsSync(path))
}

/** The files in the order in which they are read. Errors: E_USAGE, E_REDIS_FILE. */
export function filesOf(path: string): string[] {
  if (path === STDIN) return [path]
  const found = statSync(path, {throwIfNoEntry: false})
  if (!found) throw new KvError('E_USAGE', `There is no file or folder ${path}.`)
  if (found.isDirectory()) return filesOfFolder(path)
  if (path.endsWith(MANIFEST)) return listedIn(path)
  const isPart = /\.\d+\.incr\.aof$|\.\d+\.base\.(aof|rdb)$/.test(path) && manifestsIn(dirname(path)).length > 0
  if (!isPart) return [path]
  const text = `${path} is one part of an append-only folder, and the other parts have the rest of the data.`
  throw new KvError('E_USAGE', text, `Name the folder: ${dirname(path)}`)
}

function filesOfFolder(folder: string): string[] {
  const manifests = manifestsIn(folder)
  const choices = manifests.length > 0 ? manifests : usualIn(folder)
  if (choices.length === 1) return filesOf(choices[0]!)
  if (choices.length === 0)
    throw new KvError('E_USAGE', `${folder} has no RDB file and no manifest of an append-only file.`, 'Name the file.')
  const hint = 'Name one. A server with `appendonly yes` starts from its append-only file, and otherwise from its RDB.'
  throw new KvError('E_USAGE', `${folder} has several sets of data: ${choices.join(', ')}.`, hint)
}

/**
 * Each line is `file NAME seq N type T`. The type is b for the base, i for an increment, and h for a file that is no
 * longer needed.
 */
function listedIn(manifest: string): string[] {
  const refuse = (why: string): never => {
    throw new KvError('E_REDIS_FILE', `The manifest ${manifest} ${why}.`, 'Copy the whole folder again.')
  }
  if (statSync(manifest).size > MANIFEST_BYTES_MAX) refuse(`has more than ${MANIFEST_BYTES_MAX} bytes`)
  const text = decodeText(readFileSync(manifest), refuse)
  const lines = text.split(/\r?\n/).filter((line) => !/^\s*(#|$)/.test(line))
  const listed = lines.map((line, i) => {
    const name = /(?:^|\s)file\s+("(?:[^"\\]|\\.)*"|\S+)/i.exec(line)?.[1]
    const type = /\stype\s+([bih])(?:\s|$)/i.exec(` ${line}`)?.[1]
    return name && type ? {name: unquoted(name), type} : refuse(`names no file and type in its entry ${i + 1}`)
  })
  const needed = ['b', 'i'].flatMap((wanted) => listed.filter(({type}) => type === wanted))
  if (needed.length === 0) refuse('lists no file')
  return needed.map(({name}) => {
    const path = join(dirname(manifest), basename(name))
    return (
      [path, `${path}.gz`].find((one) => existsSync(one)) ?? refuse(`lists ${JSON.stringify(name)}, which is missing`)
    )
  })
}

function unquoted(word: string): string {
  if (!word.startsWith('"')) return word
  const byteOf = (_: string, hex = '', other = ''): string => other || String.fromCharCode(Number.parseInt(hex, 16))
  return Buffer.from(word.slice(1, -1).replace(/\\(?:x([0-9a-f]{2})|(.))/gi, byteOf), 'latin1').toString()
}
