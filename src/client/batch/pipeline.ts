/**
 * A batch of commands. Calls made in one turn are sent together anyway (connection/connection.ts), so a pipeline needs
 * no connection of its own. It starts all its commands at once, and each is routed, redirected and retried like any
 * operation. It adds one promise for all of them, and one failure does not hide the other replies.
 */
import {typedCommand, type Command} from '../commands/command.ts'
import * as commands from '../commands/commands.ts'
import {ClientError} from '../errors.ts'
import {listPop, listPush, listRange} from '../commands/list-commands.ts'
import {setAdd, setDelete, setGetAll, setHas} from '../commands/set-commands.ts'
import {
  sortedSetDelete,
  sortedSetGet,
  sortedSetIncrement,
  sortedSetRange,
  sortedSetSet,
  type RankOptions,
  type ScoreOptions,
  type Scores,
} from '../commands/sorted-set-commands.ts'
import {AS_TEXT, streamAck, streamAdd, streamDelete, streamRange, streamTrim} from '../commands/stream-commands.ts'
import type {Ids, StreamAddOptions, StreamRangeOptions, TrimOptions} from '../commands/stream-commands.ts'
import type {KvError} from '../../errors.ts'
import type {Entries, SetOptions, Value} from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** The result of one command of a pipeline: its value or its error. */
export type PipelineResult<T = unknown> =
  {readonly value: T; readonly error?: undefined} | {readonly value?: undefined; readonly error: ClientError}

/**
 * Collects commands, and sends them when you call `run`. The results are in the order of the commands. Commands for the
 * same bucket run in order, even if the bucket moves or its node fails meanwhile. Without `exactlyOnce`, a command that
 * must be retried may run after later ones.
 */
export class Pipeline {
  readonly #router: Router
  readonly #commands: Command<unknown>[] = []

  /** Use `client.pipeline()`. */
  constructor(router: Router) {
    this.#router = router
  }

  /** The number of commands added since the last `run`. */
  get length(): number {
    return this.#commands.length
  }

  /** Adds any command. Errors: E_USAGE, thrown at once. */
  send(args: readonly Argument[]): this {
    return this.#add(typedCommand(args, true))
  }

  get(key: Key): this {
    return this.#add(commands.get(key))
  }

  getBuffer(key: Key): this {
    return this.#add(commands.getBuffer(key))
  }

  set(key: Key, value: Value, options?: SetOptions): this {
    return this.#add(commands.set(key, value, options))
  }

  delete(key: Key): this {
    return this.#add(commands.remove([key]))
  }

  expire(key: Key, ttlMs: number): this {
    return this.#add(commands.expire(key, ttlMs))
  }

  increment(key: Key, by: number | bigint = 1): this {
    return this.#add(commands.increment(key, by))
  }

  mapGet(key: Key, field: Key): this {
    return this.#add(commands.mapGet(key, field))
  }

  mapGetAll(key: Key): this {
    return this.#add(commands.mapGetAll(key))
  }

  mapSet(key: Key, entries: Entries): this {
    return this.#add(commands.mapSet(key, commands.pairsOf(entries)))
  }

  mapDelete(key: Key, field: Key): this {
    return this.#add(commands.mapDelete(key, [field]))
  }

  mapIncrement(key: Key, field: Key, by: number | bigint = 1): this {
    return this.#add(commands.mapIncrement(key, field, by))
  }

  listPush(key: Key, values: Value | readonly Value[]): this {
    return this.#add(listPush(key, 'last', commands.asValues(values), {}))
  }

  listUnshift(key: Key, values: Value | readonly Value[]): this {
    return this.#add(listPush(key, 'first', commands.asValues(values), {}))
  }

  listPop(key: Key): this {
    return this.#add(listPop(key, 'last', {}))
  }

  listShift(key: Key): this {
    return this.#add(listPop(key, 'first', {}))
  }

  listRange(key: Key, first: number, last: number): this {
    return this.#add(listRange(key, first, last))
  }

  setAdd(key: Key, members: Value | readonly Value[]): this {
    return this.#add(setAdd(key, commands.asValues(members)))
  }

  setDelete(key: Key, members: Value | readonly Value[]): this {
    return this.#add(setDelete(key, commands.asValues(members)))
  }

  setHas(key: Key, member: Value): this {
    return this.#add(setHas(key, member))
  }

  setGetAll(key: Key): this {
    return this.#add(setGetAll(key))
  }

  sortedSetSet(key: Key, scores: Scores, options?: ScoreOptions): this {
    return this.#add(sortedSetSet(key, scores, options))
  }

  sortedSetGet(key: Key, member: Key): this {
    return this.#add(sortedSetGet(key, member))
  }

  sortedSetDelete(key: Key, member: Key): this {
    return this.#add(sortedSetDelete(key, [member]))
  }

  sortedSetIncrement(key: Key, member: Key, by = 1): this {
    return this.#add(sortedSetIncrement(key, member, by))
  }

  sortedSetRange(key: Key, first: number, last: number, options: RankOptions = {}): this {
    return this.#add(sortedSetRange(key, first, last, options))
  }

  streamAdd(key: Key, fields: Entries, options?: StreamAddOptions): this {
    return this.#add(streamAdd(key, fields, options))
  }

  streamDelete(key: Key, ids: Ids): this {
    return this.#add(streamDelete(key, ids))
  }

  streamTrim(key: Key, options: TrimOptions): this {
    return this.#add(streamTrim(key, options))
  }

  streamAck(key: Key, group: string, ids: Ids): this {
    return this.#add(streamAck(key, group, ids))
  }

  streamRange(key: Key, options: StreamRangeOptions = {}): this {
    return this.#add(streamRange(key, options, AS_TEXT))
  }

  /**
   * Sends all commands and empties the pipeline. Resolves when every command has a result. Rejects only for invalid
   * options.
   */
  run(options?: CallOptions): Promise<PipelineResult[]> {
    const batch = this.#commands.splice(0)
    const results = new Array<PipelineResult>(batch.length)
    let missing = batch.length
    return new Promise((resolve) => {
      if (missing === 0) resolve(results)
      const settle = (index: number, result: PipelineResult): void => {
        results[index] = result
        if (--missing === 0) resolve(results)
      }
      batch.forEach((command, index) =>
        this.#router.begin(
          command,
          options,
          (value) => settle(index, {value}),
          (error) => settle(index, {error: asClientError(error)}),
        ),
      )
    })
  }

  /**
   * Like `run`, but resolves to the plain values, in order. If a command failed, throws the first error once all
   * commands have ended.
   */
  async runAll(options?: CallOptions): Promise<unknown[]> {
    const results = await this.run(options)
    const failed = results.find(({error}) => error)
    if (failed?.error) throw failed.error
    return results.map(({value}) => value)
  }

  #add(command: Command<unknown>): this {
    if (this.#router.closed) throw this.#router.closed
    this.#commands.push(this.#router.checked(command))
    return this
  }
}

function asClientError(error: KvError): ClientError {
  return error instanceof ClientError ? error : new ClientError(error.code, 'none', error.message, error.hint)
}
