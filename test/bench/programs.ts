/** Finds the programs that a benchmark compares: checkouts of kv, Valkey and Redis. */
import {spawnSync} from 'node:child_process'
import {existsSync, readFileSync} from 'node:fs'
import {delimiter, join} from 'node:path'
import {REPO_ROOT} from '../support/paths.ts'
import {UsageError, type PartOptions, type PeerName} from './options.ts'

export interface Program {
  /** `kv`, `before`, `Valkey` or `Redis`. */
  readonly name: string
  readonly isKv: boolean
  readonly path: string
  readonly version: string
}

const PEERS = {
  Valkey: {file: 'valkey-server', setting: 'VALKEY_SERVER'},
  Redis: {file: 'redis-server', setting: 'REDIS_SERVER'},
} as const

/** What the program prints, or '' if it cannot run. */
export function outputOf(program: string, ...args: string[]): string {
  const {status, stdout} = spawnSync(program, args, {encoding: 'utf8'})
  return status === 0 ? stdout.trim() : ''
}

/** Errors: UsageError, if the folder is not a built checkout. */
export function kvProgram(root = REPO_ROOT, name = 'kv'): Program {
  if (!existsSync(join(root, 'dist/src/cli/main.js')))
    throw new UsageError(`${root} is not a built checkout of kv. Run \`npm ci\` there.`)
  const {version} = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {version: string}
  const commit = outputOf('git', '-C', root, 'rev-parse', '--short', 'HEAD')
  return {name, isKv: true, path: join(root, 'bin/kv'), version: commit === '' ? version : `${version} (${commit})`}
}

/**
 * The program that the peer's setting names, or else its newest version on the PATH. Errors: UsageError, if the setting
 * names something else.
 */
export function findPeer(name: PeerName): Program | undefined {
  const {file, setting} = PEERS[name]
  const named = process.env[setting]
  const paths = named ? [named] : (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, file))
  // Valkey also installs itself as redis-server, so the file's name is not enough.
  const found = paths.flatMap((path) => {
    const version = new RegExp(`^${name} server v=(\\S+)`).exec(outputOf(path, '--version'))?.[1]
    return version === undefined ? [] : [{name, isKv: false, path, version}]
  })
  if (named && found.length === 0) throw new UsageError(`${setting} is ${named}, which is not a ${name} server.`)
  return found.sort((a, b) => b.version.localeCompare(a.version, 'en', {numeric: true}))[0]
}

function howToInstall(name: PeerName): string {
  const {file, setting} = PEERS[name]
  return `${name} is missing. Install the package ${file} (apt or conda-forge) and put it on the PATH, or set ${setting} to the program.`
}

/** Errors: UsageError, if it is missing. */
export function requirePeer(name: PeerName): Program {
  const program = findPeer(name)
  if (!program) throw new UsageError(howToInstall(name))
  return program
}

/** The programs that the flags ask for, in the order of a table's columns. A missing peer is reported and left out. */
export function programsOf({before, kv, peers}: PartOptions): Program[] {
  const programs = [...(before === undefined ? [] : [kvProgram(before, 'before')]), kvProgram(kv)]
  for (const name of peers) {
    const program = findPeer(name)
    if (program) programs.push(program)
    else console.error(`${howToInstall(name)} Going on without it.`)
  }
  return programs
}
