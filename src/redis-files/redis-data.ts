/**
 * The data of one Redis or Valkey server, from its RDB file or its append-only files, as keys for kv. Each file is an
 * RDB, commands, or an RDB that commands follow.
 *
 * Keys of the RDB that no command names go straight to the reader. The others pass through an engine that runs the
 * commands (aof-engine.ts). So a read needs memory only for the keys that the commands use.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {DATABASES_MAX} from '../constants.ts'
import {KvError} from '../errors.ts'
import {versionOfMagic} from '../rdb/format.ts'
import {readCommands, type CommandRange} from './aof-commands.ts'
import {AofEngine} from './aof-engine.ts'
import {AofPlan, FLUSHED} from './aof-plan.ts'
import {FileBytes} from './file-bytes.ts'
import {Findings} from './findings.ts'
import {KeyReader, type KeyOptions, type KeySink} from './key-reader.ts'
import {HEAD_BYTES, beginsWithCommand, filesOf} from './locate.ts'
import {notOfRedis} from './other-files.ts'
import {readRdb} from './rdb-part.ts'

/** A read yields to the event loop at this interval. */
const TURN_MS = 20
const NOWHERE: KeySink = {write: () => undefined}

export interface ReadOptions extends KeyOptions {
  readonly signal?: AbortSignal | undefined
  /** Called after each step of about 64 KB, with the progress from 0 to 1. The read awaits the returned promise. */
  readonly afterStep?: (share: number) => Promise<void> | undefined
}

/** Steps that yield how many bytes they have read. */
type Steps<Result = void> = Generator<number, Result, void>

export class RedisData {
  readonly name: string
  /** Bytes of all files, unpacked. */
  readonly size: number
  readonly #files: readonly FileBytes[]
  /** Set by the first read: the plan, the engine with the replayed keys, and the findings from the commands. */
  #replayed: {readonly plan: AofPlan; readonly engine: AofEngine; readonly findings: Findings} | null = null
  #wasRead = false

  private constructor(name: string, files: readonly FileBytes[]) {
    this.name = name
    this.#files = files
    this.size = files.reduce((sum, {size}) => sum + size, 0)
  }

  /**
   * `path`: a file, an append-only folder, or `-`. The caller must `close` the result. Errors: E_USAGE, E_REDIS_FILE,
   * E_TEMP_FILE, E_INTERRUPTED.
   */
  static async open(path: string, signal?: AbortSignal): Promise<RedisData> {
    const files: FileBytes[] = []
    try {
      for (const one of filesOf(path)) files.push(await FileBytes.open(one, signal))
      files.forEach((file, i) => requireKnown(file, i === 0, files.length > 1 || path.endsWith('.aof')))
      return new RedisData(files.length === 1 ? files[0]!.name : path, files)
    } catch (error) {
      for (const file of files) file.close()
      throw error
    }
  }

  /**
   * Gives every key to the sink. With the same options, each read gives the same keys in the same order. Errors:
   * E_REDIS_FILE, E_UNSUPPORTED, E_INTERRUPTED.
   */
  async read(options: ReadOptions, sink: KeySink): Promise<Findings> {
    const reader = new KeyReader(options, sink)
    let [done, turnAt] = [0, performance.now() + TURN_MS]
    for (const bytes of this.#steps(reader)) {
      done += bytes
      const waiting = options.afterStep?.(Math.min(1, done / this.size))
      if (waiting) await waiting
      if (performance.now() < turnAt) continue
      await nextTurn()
      turnAt = performance.now() + TURN_MS
      if (options.signal?.aborted) throw new KvError('E_INTERRUPTED', `Interrupted while ${this.name} was read.`)
    }
    this.#wasRead = true
    return reader.findings
  }

  close(): void {
    this.#replayed?.engine.close()
    for (const file of this.#files) file.close()
  }

  get #base(): FileBytes | null {
    return isRdb(this.#files[0]!) ? this.#files[0]! : null
  }

  *#steps(reader: KeyReader): Steps {
    const plan = this.#wasRead ? (this.#replayed?.plan ?? null) : yield* this.#plan()
    if (plan === null) return yield* this.#readAlone(reader)
    const engine = this.#replayed?.engine ?? new AofEngine()
    const isFirst = !this.#wasRead
    reader.redirect = (head) => {
      if (head.db < DATABASES_MAX && plan.mayUse(head.name)) return isFirst ? engine.placeOf(head.db) : null
      return plan.fateOf(head.db) === FLUSHED ? null : reader.placeOf(plan.fateOf(head.db), head)
    }
    if (this.#base) yield* counted(readRdb(this.#base, reader, isFirst))
    reader.redirect = null
    if (isFirst) yield* this.#replay(plan, engine, reader.findings)
    for (const steps = engine.giveKeys(reader); !steps.next().done;) yield 0
    const {findings} = reader
    for (const [what, found] of this.#replayed!.findings.unsupported) findings.unsupported.set(what, found)
    for (const note of [...plan.notes, ...this.#replayed!.findings.notes]) findings.notes.add(note)
    findings.libraries = engine.libraries
  }

  /**
   * Reads an RDB without commands. One that a server sent to a replica, or to `redis-cli --rdb -`, may end with a mark
   * of 40 hex digits.
   */
  *#readAlone(reader: KeyReader): Steps {
    const base = this.#base
    const end = base ? yield* counted(readRdb(base, reader, !this.#wasRead)) : 0
    if (!base || /^([0-9a-f]{40})?$/.test(base.head(HEAD_BYTES, end).toString('latin1'))) return
    if (beginsWithCommand(base.head(HEAD_BYTES, end))) {
      const text = `${base.name} has commands after an RDB that does not belong to an append-only file.`
      throw new KvError('E_REDIS_FILE', text, "Name the server's append-only folder, or the RDB alone.")
    }
    reader.findings.notes.add(`${base.name} has ${base.size - end} bytes behind its end, which are left out.`)
  }

  /** Null: there are no commands. */
  *#plan(): Steps<AofPlan | null> {
    const ranges: CommandRange[] = []
    for (const file of this.#files) {
      const from = isRdb(file) ? yield* endOfRdb(file) : 0
      if (from < file.size) ranges.push({file, from, end: file.size})
    }
    if (ranges.length === 0) return null
    const plan = new AofPlan()
    for (const steps = plan.read(ranges); !steps.next().done;) yield 0
    return plan
  }

  *#replay(plan: AofPlan, engine: AofEngine, {libraries, scripts}: Findings): Steps {
    const findings = Object.assign(new Findings(), {libraries, scripts})
    this.#replayed = {plan, engine, findings}
    engine.loadCatalog(findings)
    for (const range of plan.ranges) {
      engine.beginFile()
      yield* counted(
        readCommands(range, (name, request) => engine.run(name, request, findings)),
        range.from,
      )
    }
  }
}

/** Turns steps that yield their position into steps that yield their size. */
function* counted(steps: Steps<number>, from = 0): Steps<number> {
  let step = steps.next()
  for (let position = from; !step.done; position = step.value, step = steps.next()) yield step.value - position
  return step.value
}

function isRdb(file: FileBytes): boolean {
  return versionOfMagic(file.head(HEAD_BYTES)) !== null
}

/**
 * Returns the position at which commands may begin. An aux field near the start of an RDB shows whether it begins an
 * append-only file. Only then can commands follow, and only then is the RDB read to its end.
 */
function* endOfRdb(file: FileBytes): Steps<number> {
  const reader = new KeyReader({isOfCluster: false, expiredAt: Infinity}, NOWHERE)
  const steps = readRdb(file, reader, false)
  let step = steps.next()
  const {aux} = reader.findings
  if ((aux.get('aof-base') ?? aux.get('aof-preamble')) !== '1' || file.name.endsWith('.base.rdb')) return file.size
  for (; !step.done; step = steps.next()) yield 0
  return step.value
}

function requireKnown(file: FileBytes, isFirst: boolean, mayBeEmpty: boolean): void {
  const head = file.head(HEAD_BYTES)
  if (file.size === 0 ? mayBeEmpty : beginsWithCommand(head) || (isFirst && isRdb(file))) return
  throw notOfRedis(file.name, head)
}
