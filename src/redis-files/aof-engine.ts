/**
 * A separate engine that replays the commands of an append-only file. Nothing expires in it, because a later command
 * may prolong a key whose first expiry has long passed. The engine holds the keys that the commands name, and hands
 * them out when all commands have run.
 */
import {prefixLength, tagOf} from '../base/database-tag.ts'
import {DATABASES_MAX} from '../constants.ts'
import {DONE, PARKED} from '../core/execution/context.ts'
import {Engine} from '../core/engine.ts'
import {expireAt, keyLength, keyOffset, pageBytes} from '../core/storage/keyspace/node.ts'
import {Session} from '../core/execution/session/session.ts'
import {Span} from '../rdb/span.ts'
import {ReplyWriter} from '../resp/reply-writer.ts'
import {requestOf, type Request} from '../resp/request.ts'
import {BareHost} from '../threads/bare-host.ts'
import {databasePlace, type KeyReader, type Place} from './key-reader.ts'
import {KeyspaceSink} from './keyspace-sink.ts'
import {argumentsOf, isRewritten, rewritten} from './newer-commands.ts'
import type {Host} from '../core/execution/host.ts'
import type {Findings} from './findings.ts'

const WORK_BUDGET = 10_000
const MINUS = 45
const OPCODE_CANDIDATE_FUNCTION = 246
const SKIPPED_FUNCTIONS =
  'FUNCTION commands in the form of a release candidate of Redis 7.0 were skipped, as Redis and Valkey skip them.'

class WaitingHost extends BareHost implements Host {
  answer: ((out: ReplyWriter) => void) | null = null

  complete(_session: Session, write: (out: ReplyWriter) => void): void {
    this.answer = write
  }

  completeWith(_session: Session, [first]: readonly Buffer[]): void {
    this.answer = (out) => out.raw(first!)
  }

  wake(): void {}

  push(): void {}

  requestWork(): void {}
}

export class AofEngine {
  readonly #host = new WaitingHost()
  readonly #engine = new Engine({nodeId: '0'.repeat(40), seed: 1, now: Date.now(), keepsExpired: true}, this.#host)
  readonly #session = new Session(1, 'aof', '', Date.now(), true)
  readonly #out = new ReplyWriter()
  readonly #sink = new KeyspaceSink(this.#engine.effects)
  readonly #places: Place[] = []

  constructor() {
    this.#engine.databases.configuredCount = DATABASES_MAX
    this.#engine.firstStepBudget = Number.MAX_SAFE_INTEGER
    this.#session.isOfOtherServer = true
    this.beginFile()
  }

  beginFile(): void {
    this.#session.database = 0
  }

  /** The destination for keys of the base RDB, which are loaded before the first command. */
  placeOf(db: number): Place {
    return (this.#places[db] ??= {...databasePlace(db, db), sink: this.#sink, expiredAt: -Infinity, counts: false})
  }

  /** A command that fails is noted as unsupported, because the original server did execute it. */
  run(name: string, request: Request, findings: Findings): void {
    if (!isRewritten(name)) return this.#run(name, request, findings)
    const args = rewritten(name, argumentsOf(request))
    if (args !== null) this.#run(name, requestOf(...args), findings)
  }

  #run(name: string, request: Request, findings: Findings): void {
    const [engine, host, out, {database: db}] = [this.#engine, this.#host, this.#out, this.#session]
    const [from, length] = [request.off[1] ?? 0, request.argc > 1 ? request.len[1]! : 0]
    out.clear()
    let verdict = engine.execute(this.#session, request, out)
    for (; verdict === PARKED; verdict = engine.execute(this.#session, request, out)) engine.scripting.work()
    // Only a long script is answered later.
    while (verdict !== DONE && host.answer === null && engine.parking.hasJobs) engine.parking.work(WORK_BUDGET)
    host.answer?.(out)
    host.answer = null
    engine.keyspace.collect(WORK_BUDGET)
    if (out.pos > 0 && out.buf[0] !== MINUS) return
    if (name === 'function' && failsEverywhere(argumentsOf(request))) return void findings.notes.add(SKIPPED_FUNCTIONS)
    const error = out.buf.toString('latin1', 1, Math.max(1, out.pos - 2)).replace(/, with args.*/s, '')
    const what = `the command ${name.toUpperCase()} (${error.slice(0, 120) || 'it waits'})`.replace(/[^ -~]/g, '?')
    findings.noteUnsupported(what, length === 0 ? null : {name: request.buf.subarray(from, from + length), db})
  }

  /** Loads the base RDB's function libraries and scripts. Call it before the first command. */
  loadCatalog(findings: Findings): void {
    for (const source of findings.libraries) this.run('function', requestOf('FUNCTION', 'LOAD', source), findings)
    for (const source of findings.scripts) this.run('script', requestOf('SCRIPT', 'LOAD', source), findings)
  }

  get libraries(): Buffer[] {
    return this.#engine.scripting.catalog.libraries.map(({source}) => Buffer.from(source, 'latin1'))
  }

  /** Gives all keys to the reader, in the same order each time. */
  *giveKeys(reader: KeyReader): Generator<void> {
    const {keyspace, databases} = this.#engine
    const {memory, dict, types} = keyspace
    const head = {db: 0, name: new Span(), type: '', expireAt: 0, isBlessed: false}
    const give = (node: number): void => {
      const [bytes, from, length] = [pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node)]
      const tagBytes = prefixLength(bytes, from)
      head.db = databases.indexOf(tagOf(bytes, from, length))
      head.name.point(bytes, from + tagBytes, length - tagBytes)
      head.type = types.of(node).name
      head.expireAt = expireAt(memory, node)
      head.isBlessed = keyspace.blessed.has(keyspace.bucketOf(node), node)
      reader.addStored(head, types.of(node), node)
    }
    for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
      const table = keyspace.table(bucket)
      for (let slot = 0, slots = dict.slots(table); slot < slots; slot++) {
        const nodes: number[] = []
        dict.visit(table, slot, (node) => nodes.push(node))
        nodes.forEach(give)
        yield
      }
    }
  }

  close(): void {
    this.#host.scriptThreads.close()
  }
}

/** For a FUNCTION command that has failed: true if it has a release candidate's form, or deletes such a library. */
function failsEverywhere([, subcommand, first]: Buffer[]): boolean {
  const word = subcommand?.toString('latin1', 0, 16).toLowerCase()
  if (word === 'restore') return first?.[0] === OPCODE_CANDIDATE_FUNCTION
  return word === 'delete' || (word === 'load' && first?.toString('latin1', 0, 16).toLowerCase() === 'lua')
}
