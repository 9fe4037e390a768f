/**
 * Reads a file in redis.conf syntax, and the files that it includes, into a list of directives. directives.ts gives
 * them their meaning.
 *
 * No error quotes a line, because a line may hold a password.
 */
import {isUtf8} from 'node:buffer'
import {closeSync, globSync, openSync, readSync, realpathSync} from 'node:fs'
import {resolve} from 'node:path'
import {describeErrno} from '../../disk/durable-file.ts'
import {decodeText} from '../../disk/text-file.ts'
import {KvError} from '../../errors.ts'
import {splitInline} from '../../resp/inline.ts'
import {Request} from '../../resp/request.ts'

/** For all files together. A stock redis.conf has about 100 KB. */
const BYTES_MAX = 4 * 1024 * 1024
const FILES_MAX = 1_000
/** A comment may be in any encoding. */
const COMMENTS = /^(\xef\xbb\xbf)?[ \t\f\v]*#.*/gm

export interface Directive {
  /** In lower case. */
  readonly name: string
  readonly args: readonly string[]
  /** `FILE line N`. */
  readonly origin: string
}

export interface ConfigFile {
  /** In their order, with included ones in the place of their `include`. */
  readonly directives: readonly Directive[]
  /** The base of relative paths. As in Redis it is the working directory, until `dir` changes it. */
  readonly folder: string
}

export function configError({origin}: Pick<Directive, 'origin'>, text: string, hint?: string): KvError {
  return new KvError('E_CONFIG', `${origin}: ${text}.`, hint)
}

/** The only argument of a directive. Errors: E_CONFIG. */
export function onlyArgument(directive: Directive): string {
  const {name, args} = directive
  if (args.length === 1) return args[0]!
  const hint = args.some((arg) => arg.startsWith('#'))
    ? 'A comment needs a line of its own.'
    : args.length > 1
      ? 'Put a value that has spaces in quotes.'
      : undefined
  throw configError(directive, `${name} takes one value, and has ${args.length}`, hint)
}

/** Parses yes or no and their synonyms. Returns undefined for anything else. */
export function parseSwitch(text: string): boolean | undefined {
  if (/^(yes|true|on|1)$/i.test(text)) return true
  return /^(no|false|off|0)$/i.test(text) ? false : undefined
}

/** Errors: E_CONFIG. */
export function isYes(directive: Directive): boolean {
  const isOn = parseSwitch(onlyArgument(directive))
  if (isOn === undefined) throw configError(directive, `${directive.name} must be yes or no`)
  return isOn
}

/** Errors: E_CONFIG. */
export function readConfigFile(path: string): ConfigFile {
  const reader = new Reader()
  reader.read(path, null)
  return reader
}

class Reader implements ConfigFile {
  readonly directives: Directive[] = []
  folder = process.cwd()
  /** The real paths of the files that are being read, the outermost first. */
  readonly #open: string[] = []
  readonly #buffer = Buffer.allocUnsafe(BYTES_MAX + 1)
  #bytes = 0
  #files = 0

  read(path: string, include: Directive | null): void {
    const real = realPath(path)
    if (include && this.#open.includes(real)) {
      const loop = [...this.#open.slice(this.#open.indexOf(real)), real].join(' includes ')
      throw configError(include, `this include makes a loop: ${loop}`, 'Remove one of these includes.')
    }
    this.#open.push(real)
    for (const [index, line] of this.#textOf(path, include)
      .split(/\r\n?|\n/)
      .entries()) {
      const directive = parseLine(line, `${path} line ${index + 1}`)
      if (directive?.name === 'include') this.#include(directive)
      else if (directive) this.directives.push(directive)
      if (directive?.name === 'dir') this.folder = resolve(this.folder, onlyArgument(directive))
    }
    this.#open.pop()
  }

  #include(directive: Directive): void {
    const pattern = onlyArgument(directive)
    const {folder} = this
    const paths = /[*?[]/.test(pattern) ? globSync(pattern, {cwd: folder}).sort() : [pattern]
    for (const path of paths) this.read(resolve(folder, path), directive)
  }

  /** Reads no more than the limit, also from a pipe or a device. */
  #textOf(path: string, include: Directive | null): string {
    const fail = (why: string, hint?: string): KvError =>
      include
        ? configError(include, `the included file ${path} ${why}`, hint)
        : new KvError('E_CONFIG', `The configuration file ${path} ${why}.`, hint)
    const start = this.#bytes
    let file: number | undefined
    try {
      file = openSync(path, 'r')
      for (let count = 1; count > 0 && this.#bytes <= BYTES_MAX; this.#bytes += count)
        count = readSync(file, this.#buffer.subarray(this.#bytes))
    } catch (error) {
      const hint = include ? `A relative path starts from ${this.folder}.` : undefined
      throw fail(`cannot be read: ${describeErrno(error)}`, hint)
    } finally {
      if (file !== undefined) closeSync(file)
    }
    if (this.#bytes > BYTES_MAX || ++this.#files > FILES_MAX)
      throw fail(`passes the limit of ${BYTES_MAX / 1024 / 1024} MB in ${FILES_MAX} files`, 'Is it the right file?')
    return decodeText(this.#buffer.subarray(start, this.#bytes), fail, COMMENTS)
  }
}

/** A pipe has no real path, and a missing file fails when it is opened. */
function realPath(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return resolve(path)
  }
}

/** Null: the line is empty or a comment. Errors: E_CONFIG. */
function parseLine(line: string, origin: string): Directive | null {
  // Files that were joined with cat have a byte-order mark in the middle.
  const text = line.replace(/^\ufeff?[ \t\f\v]*/, '')
  if (text === '' || text.startsWith('#')) return null
  const [bytes, request] = [Buffer.from(text), new Request()]
  if (!splitInline(bytes, 0, bytes.length, request))
    throw configError(
      {origin},
      'a quote is not closed, or no space follows it',
      'Inside quotes, write \\" for a quote.',
    )
  const [name, ...args] = Array.from({length: request.argc}, (_, i) => {
    const word = request.buf.subarray(request.off[i], request.off[i]! + request.len[i]!)
    if (!isUtf8(word)) throw configError({origin}, 'the \\x escapes are not UTF-8', 'Write the characters themselves.')
    return word.toString()
  })
  return {name: name!.toLowerCase(), args, origin}
}
