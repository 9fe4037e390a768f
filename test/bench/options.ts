/** The command line of `npm run bench`, which all parts share. */
import {resolve} from 'node:path'
import {parseArgs} from 'node:util'
import {parseBytes} from '../../src/tools/text/units.ts'

/** A mistake of the caller, or a missing program. The benchmark prints the message and exits 2. */
export class UsageError extends Error {}

export const PEER_NAMES = ['Valkey', 'Redis'] as const
export type PeerName = (typeof PEER_NAMES)[number]

/** Where a value is undefined, each part has its own default. */
export interface PartOptions {
  readonly isQuick: boolean
  readonly rounds?: number | undefined
  readonly bytes?: number | undefined
  readonly keys?: number | undefined
  readonly minutes?: number | undefined
  readonly peerMinutes?: number | undefined
  readonly kills?: number | undefined
  readonly only: RegExp
  readonly peers: readonly PeerName[]
  /** Absolute paths. */
  readonly kv?: string | undefined
  readonly before?: string | undefined
  readonly out?: string | undefined
}

/** For each flag that a part may take: its value, and what it does. */
export const FLAGS = {
  quick: ['', 'use small sizes: it shows that a part runs, and its figures mean little'],
  rounds: ['N', 'measure this many times'],
  only: ['REGEX', 'measure only the rows whose names match'],
  keys: ['N', 'load this many keys'],
  size: ['BYTES', 'load this much data, such as 5gb'],
  minutes: ['N', 'load kv for this long'],
  'peer-minutes': ['N', 'load the peer for this long'],
  kills: ['N', 'kill this many servers'],
  peers: ['LIST', 'compare with valkey, redis, valkey,redis (the default) or none'],
  kv: ['PATH', 'measure this built checkout of kv'],
  before: ['PATH', 'also measure this built checkout of kv, in a column of its own'],
  out: ['FILE', 'also write the table to this file'],
} as const
export type Flag = keyof typeof FLAGS

export interface CommandLine {
  readonly words: readonly string[]
  readonly flags: readonly Flag[]
  readonly isListWanted: boolean
  readonly options: PartOptions
}

/** Errors: UsageError. */
export function parseCommandLine(args: string[]): CommandLine {
  const {values, positionals} = split(args)
  const read = <T>(flag: Flag, wanted: string, parse: (text: string) => T | null): T | undefined => {
    const text = values[flag]
    if (text === undefined) return undefined
    const value = parse(String(text))
    if (value === null) throw new UsageError(`--${flag} takes ${wanted}, not "${String(text)}".`)
    return value
  }
  const positive = (text: string): number | null => (Number(text) > 0 && Number(text) < Infinity ? Number(text) : null)
  const count = (flag: Flag): number | undefined =>
    read(flag, 'a whole number above 0', (text) => (Number.isInteger(Number(text)) ? positive(text) : null))
  // npm runs a script in the root of the checkout, and keeps the caller's folder in INIT_CWD.
  const path = (flag: Flag): string | undefined =>
    read(flag, 'a path', (text) => resolve(process.env['INIT_CWD'] ?? '', text))
  return {
    words: positionals,
    flags: Object.keys(values).filter((name): name is Flag => name in FLAGS),
    isListWanted: 'list' in values || 'help' in values,
    options: {
      isQuick: 'quick' in values,
      rounds: count('rounds'),
      keys: count('keys'),
      kills: count('kills'),
      bytes: read('size', 'a size such as 5gb', (text) => parseBytes(text) || null),
      minutes: read('minutes', 'a number above 0', positive),
      peerMinutes: read('peer-minutes', 'a number above 0', positive),
      only: read('only', 'a regular expression', parsePattern) ?? /(?:)/,
      peers: read('peers', 'valkey, redis, valkey,redis or none', parsePeers) ?? PEER_NAMES,
      kv: path('kv'),
      before: path('before'),
      out: path('out'),
    },
  }
}

function split(args: string[]): {values: Record<string, string | boolean | undefined>; positionals: string[]} {
  const options: Record<string, {type: 'string' | 'boolean'}> = {list: {type: 'boolean'}, help: {type: 'boolean'}}
  for (const [name, [value]] of Object.entries(FLAGS)) options[name] = {type: value === '' ? 'boolean' : 'string'}
  try {
    return parseArgs({args, options, allowPositionals: true})
  } catch (error) {
    throw new UsageError(`${(error as Error).message.split('. ')[0]}. See \`npm run bench -- --list\`.`)
  }
}

function parsePattern(text: string): RegExp | null {
  try {
    return new RegExp(text)
  } catch {
    return null
  }
}

function parsePeers(text: string): PeerName[] | null {
  const words = text === 'none' ? [] : text.toLowerCase().split(',')
  const peers = PEER_NAMES.filter((name) => words.includes(name.toLowerCase()))
  return peers.length === words.length ? peers : null
}
