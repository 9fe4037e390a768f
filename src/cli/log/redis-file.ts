/**
 * Files of Redis, where a savefile or a data log of kv is wanted: what they are, and how their data comes over.
 * Redis writes them as commands if it is told to, and redis-cli sends those; to a node that is alone, because it follows
 * no MOVED.
 */
import {closeSync, openSync, readdirSync, readSync, statSync} from 'node:fs'
import {basename, dirname} from 'node:path'
import {DEFAULT_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {shellQuote} from '../output/shell-quote.ts'

const HEAD_BYTES = 64
const TO_KV = `redis-cli -p ${DEFAULT_PORT} --pipe`
/** A part of an append-only log, whose other files are beside it. */
const PART = /\.aof\.(\d+\.(base|incr)\.(aof|rdb)|manifest)$/

/** Errors: E_SAVEFILE if it is one. Whatever else is wrong with the path is said by who opens it. */
export function refuseRedisFile(path: string | undefined): void {
  if (path === undefined) return
  const kind = kindOrNone(path)
  if (kind === undefined) return
  const known = `${path} is ${kind === 'rdb' ? 'an RDB file' : 'an append-only file'} of Redis, not of kv.`
  throw new KvError('E_SAVEFILE', known, kind === 'commands' ? pipeHint(path) : serverHint(kind))
}

function kindOrNone(path: string): ReturnType<typeof kindOf> {
  try {
    return kindOf(path)
  } catch {
    return undefined
  }
}

function kindOf(path: string): 'rdb' | 'commands' | 'log' | undefined {
  if (statSync(path).isDirectory()) return readdirSync(path).some((name) => PART.test(name)) ? 'log' : undefined
  if (!statSync(path).isFile()) return undefined
  if (PART.test(basename(path)) && readdirSync(dirname(path)).some((name) => name.endsWith('.aof.manifest')))
    return 'log'
  const head = Buffer.alloc(HEAD_BYTES)
  const file = openSync(path, 'r')
  readSync(file, head)
  closeSync(file)
  const text = head.toString('latin1')
  if (/^REDIS\d{4}/.test(text)) return 'rdb'
  return /^\*\d+\r\n\$\d+\r\n/.test(text) ? 'commands' : undefined
}

function pipeHint(path: string): string {
  return `Send its commands to a kv node that is alone: ${TO_KV} < ${shellQuote(path)}`
}

function serverHint(kind: 'rdb' | 'log'): string {
  const write = kind === 'rdb' ? 'config set appendonly yes' : 'bgrewriteaof'
  return (
    'Redis itself brings its data over: start redis-server with it and a kv node that is alone, then type ' +
    `redis-cli config set aof-use-rdb-preamble no; redis-cli ${write}; and, when that is written, cat appendonlydir/*.aof | ${TO_KV}`
  )
}
