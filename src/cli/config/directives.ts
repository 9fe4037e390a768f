/**
 * Gives the directives of a file their meaning. Each is one of:
 *
 *   a flag of `kv node start`, under its own name or Redis'
 *   a setting that CONFIG SET accepts
 *   one of Redis' directives whose meaning depends on others (redis-network.ts, redis-storage.ts, redis-access.ts)
 *   a directive of Redis without an effect in kv
 *
 * Any other name is an error, as in Redis.
 */
import {resolve} from 'node:path'
import {nearest} from '../../base/suggest.ts'
import {FENCE_REPLICAS} from '../../protocol/migration.ts'
import {FLAG_OF} from '../../settings/names.ts'
import {configError, isYes, onlyArgument, type ConfigFile, type Directive} from './config-file.ts'
import {FileValues, type FlagShapes} from './file-values.ts'
import {readAccess} from './redis-access.ts'
import {COMBINED, OF_MODULE, OF_OTHER_VERSIONS, VALUE_OF} from './redis-names.ts'
import {readNetwork} from './redis-network.ts'
import {readStorage} from './redis-storage.ts'
import type {KvError} from '../../errors.ts'
import type {KnownSettings} from '../../node/options.ts'

/** These flags control how a file is read, so a file cannot set them. */
const COMMAND_LINE_ONLY = ['config', 'check-config']
const NAME_CHARS_MAX = 64

/** Errors: E_CONFIG. */
export function valuesOf(file: ConfigFile, allFlags: FlagShapes, known: KnownSettings): FileValues {
  const shapes = Object.fromEntries(Object.entries(allFlags).filter(([name]) => !COMMAND_LINE_ONLY.includes(name)))
  const values = new FileValues(file)
  const unused = new Set([...known.fixed, ...OF_OTHER_VERSIONS])
  for (const directive of file.directives) {
    const {name, args, origin} = directive
    if (COMBINED.includes(name)) continue
    const flag = FLAG_OF.get(name) ?? name
    if (Object.hasOwn(shapes, flag)) readFlag(values, flag, shapes, directive)
    else if (known.changeable.includes(name)) {
      if (args.length === 0) throw configError(directive, `${name} needs a value`)
      values.settings.push({name, value: args.join(' '), origin})
    } else if (unused.has(name) || OF_MODULE.test(name)) values.unused.add(name)
    else
      throw unknown(directive, [...Object.keys(shapes), ...FLAG_OF.keys(), ...COMBINED, ...known.changeable, ...unused])
  }
  dropFence(values)
  readNetwork(values)
  readStorage(values)
  readAccess(values)
  return values
}

/** `kv migrate cutover` writes this line into the old server's file. A node that obeyed it would refuse all writes. */
function dropFence(values: FileValues): void {
  const given = values.flags.get('min-replicas')
  if (given?.values[0] !== String(FENCE_REPLICAS)) return
  values.flags.delete('min-replicas')
  values.note(
    given,
    'kv ignores this line: it is the fence that kv migrate cutover wrote. If it replaced your value, put that back.',
  )
}

function readFlag({flags, file}: FileValues, flag: string, shapes: FlagShapes, directive: Directive): void {
  const {name, args, origin} = directive
  const {type, multiple, helpValue} = shapes[flag]!
  if (type === 'boolean')
    return void flags.set(flag, {values: [args.length === 0 || isYes(directive) ? 'yes' : 'no'], origin})
  const isPath = helpValue === 'file' || helpValue === 'dir' || helpValue === 'path'
  const isList = String(helpValue).endsWith(',...')
  const hasSeveral = (multiple || isList) && args.length > 0 && !args.some((arg) => arg.startsWith('#'))
  const words = (hasSeveral ? args : [onlyArgument(directive)])
    .map((word) => VALUE_OF[name]?.get(word.toLowerCase()) ?? word)
    .filter((word) => word !== '')
    .map((word) => (isPath ? resolve(file.folder, word) : word))
  const before = multiple ? (flags.get(flag)?.values ?? []) : []
  if (words.length === 0) flags.delete(flag)
  else flags.set(flag, {values: multiple ? [...before, ...words] : [words.join()], origin})
}

/** A word alone on its line may be a password, so it is shown only if it is close to a directive. */
function unknown(directive: Directive, names: readonly string[]): KvError {
  const {name, args} = directive
  const [word = ''] = /^[a-z][a-z0-9_-]*/.exec(name.replace(/^-+/, '').slice(0, NAME_CHARS_MAX)) ?? []
  const near = nearest(word, [...names, 'include'])
  if (near === word)
    return configError(directive, 'this is not a directive', `Write the name, a space and the value: ${word} VALUE`)
  const isShown = word === name && (near !== undefined || args.length > 0)
  const hint = near === undefined ? 'Remove the line, or put # before it.' : `Did you mean ${near}?`
  return configError(directive, isShown ? `unknown directive ${name}` : 'unknown directive', hint)
}
