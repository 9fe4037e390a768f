/** The first line of a script (`#!lua flags=...`) or of a library (`#!lua name=...`). */

const LINE_CHARS_MAX = 1024

/** Thrown when a script or library is refused. The message is the error that the client gets. */
export class Refusal extends Error {
  override readonly name = 'Refusal'
}

/** In the order in which FUNCTION LIST shows them. `allow-stale` and `allow-cross-slot-keys` change nothing here. */
export const FLAG_NAMES: readonly string[] = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
]

export interface ScriptFlags {
  /** True for a function, or a script with a shebang. Whether it may write is then decided before it runs. */
  readonly areDeclared: boolean
  readonly mayWrite: boolean
  readonly allowsOom: boolean
  readonly refusesCluster: boolean
}

export function flagsOf(names: readonly string[], areDeclared = true): ScriptFlags {
  return {
    areDeclared,
    mayWrite: !names.includes('no-writes'),
    allowsOom: names.includes('allow-oom'),
    refusesCluster: names.includes('no-cluster'),
  }
}

/** Splits the shebang line into words. The code keeps that line's newline, so that line numbers stay the same. */
function split(source: string, refusal: string): {readonly words: string[]; readonly code: string} {
  const end = source.indexOf('\n')
  if (end < 0 || end > LINE_CHARS_MAX) throw new Refusal(refusal)
  const words = source.slice(0, end).trim().split(/\s+/)
  return {words: words.map((word) => word.replace(/(["'])(.*)\1$/, '$2')), code: source.slice(end)}
}

export function parseScript(source: string): {readonly flags: ScriptFlags; readonly code: string} {
  if (!source.startsWith('#!')) return {flags: flagsOf([], false), code: source}
  const {words, code} = split(source, 'ERR Invalid script shebang')
  if (words[0] !== '#!lua') throw new Refusal(`ERR Unexpected engine in script shebang: ${words[0]}`)
  const names = words.slice(1).flatMap((word) => {
    if (!word.startsWith('flags=')) throw new Refusal(`ERR Unknown lua shebang option: ${word}`)
    return word === 'flags=' ? [] : word.slice('flags='.length).split(',')
  })
  const unknown = names.find((name) => !FLAG_NAMES.includes(name))
  if (unknown !== undefined) throw new Refusal(`ERR Unexpected flag in script shebang: ${unknown}`)
  return {flags: flagsOf(names), code}
}

export const NAME = /^\w+$/
export const NAME_RULE =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one character long'

export function parseLibrary(source: string): {readonly name: string; readonly code: string} {
  if (!source.startsWith('#!')) throw new Refusal('ERR Missing library metadata')
  const {words, code} = split(source, 'ERR Invalid library metadata')
  const [name] = words.slice(1).map((word, i) => {
    if (!/^name=/i.test(word)) throw new Refusal(`ERR Invalid metadata value given: ${word}`)
    if (i > 0) throw new Refusal('ERR Invalid metadata value, name argument was given multiple times')
    return word.slice('name='.length)
  })
  if (name === undefined) throw new Refusal('ERR Library name was not given')
  if (!NAME.test(name)) throw new Refusal(`ERR ${NAME_RULE}`)
  if (words[0]!.toLowerCase() !== '#!lua') throw new Refusal(`ERR Engine '${words[0]!.slice(2)}' not found`)
  return {name, code}
}
