/** The object that a transaction's body works with. Its reads run at once, and its writes are queued for the end. */
import {MANY_BUCKETS, nameOf, typedCommand, usage, type Command} from '../commands/command.ts'
import * as commands from '../commands/commands.ts'
import {checkArguments} from '../protocol/request-writer.ts'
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
import type {Ids, StreamAddOptions, StreamEntry, StreamRangeOptions, TrimOptions} from '../commands/stream-commands.ts'
import type {Entries, SetOptions, Value} from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {KvReply} from '../protocol/plain-reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** Runs a read immediately, on the transaction's connection. */
export type ReadNow = <T>(command: Command<T>) => Promise<T>

/**
 * One try of a transaction. Reads return the stored values, and do not see the writes that this transaction has queued.
 * The writes are applied together at the end, or not at all. Every key must be in the same bucket as the watched keys,
 * unless the client uses a database.
 */
export class Transaction {
  readonly #bucket: number
  readonly #readNow: ReadNow
  readonly #queue: Command<unknown>[] = []
  #isOver = false

  /** Made by `client.transaction`. */
  constructor(bucket: number, readNow: ReadNow) {
    this.#bucket = bucket
    this.#readNow = readNow
  }

  /** Returns the queued writes. After this call the transaction accepts no more commands. */
  finish(): readonly Command<unknown>[] {
    this.#isOver = true
    return this.#queue
  }

  get(key: Key): Promise<string | null> {
    return this.#read(commands.get(key))
  }

  getBuffer(key: Key): Promise<Buffer | null> {
    return this.#read(commands.getBuffer(key))
  }

  exists(key: Key): Promise<number> {
    return this.#read(commands.exists([key]))
  }

  mapGet(key: Key, field: Key): Promise<string | null> {
    return this.#read(commands.mapGet(key, field))
  }

  mapGetAll(key: Key): Promise<Map<string, string>> {
    return this.#read(commands.mapGetAll(key))
  }

  listRange(key: Key, first: number, last: number): Promise<string[]> {
    return this.#read(listRange(key, first, last))
  }

  setHas(key: Key, member: Value): Promise<boolean> {
    return this.#read(setHas(key, member))
  }

  setGetAll(key: Key): Promise<Set<string>> {
    return this.#read(setGetAll(key))
  }

  sortedSetGet(key: Key, member: Key): Promise<number | null> {
    return this.#read(sortedSetGet(key, member))
  }

  sortedSetRange(key: Key, first: number, last: number, options: RankOptions = {}): Promise<Map<string, number>> {
    return this.#read(sortedSetRange(key, first, last, options))
  }

  streamRange(key: Key, options: StreamRangeOptions = {}): Promise<StreamEntry[]> {
    return this.#read(streamRange(key, options, AS_TEXT))
  }

  /** Runs any read-only command immediately. */
  read(args: readonly Argument[]): Promise<KvReply> {
    const command = typedCommand(args, true)
    if (!command.isRead) throw usage(`${nameOf(command)} is not a read.`, 'Use tx.send() for writes.')
    return this.#read(command)
  }

  set(key: Key, value: Value, options?: SetOptions): void {
    this.#write(commands.set(key, value, options))
  }

  delete(key: Key): void {
    this.#write(commands.remove([key]))
  }

  increment(key: Key, by: number | bigint = 1): void {
    this.#write(commands.increment(key, by))
  }

  expire(key: Key, ttlMs: number): void {
    this.#write(commands.expire(key, ttlMs))
  }

  mapSet(key: Key, entries: Entries): void {
    this.#write(commands.mapSet(key, commands.pairsOf(entries)))
  }

  mapDelete(key: Key, field: Key): void {
    this.#write(commands.mapDelete(key, [field]))
  }

  mapIncrement(key: Key, field: Key, by: number | bigint = 1): void {
    this.#write(commands.mapIncrement(key, field, by))
  }

  listPush(key: Key, values: Value | readonly Value[]): void {
    this.#write(listPush(key, 'last', commands.asValues(values), {}))
  }

  listUnshift(key: Key, values: Value | readonly Value[]): void {
    this.#write(listPush(key, 'first', commands.asValues(values), {}))
  }

  listPop(key: Key): void {
    this.#write(listPop(key, 'last', {}))
  }

  listShift(key: Key): void {
    this.#write(listPop(key, 'first', {}))
  }

  setAdd(key: Key, members: Value | readonly Value[]): void {
    this.#write(setAdd(key, commands.asValues(members)))
  }

  setDelete(key: Key, members: Value | readonly Value[]): void {
    this.#write(setDelete(key, commands.asValues(members)))
  }

  sortedSetSet(key: Key, scores: Scores, options?: ScoreOptions): void {
    this.#write(sortedSetSet(key, scores, options))
  }

  sortedSetDelete(key: Key, member: Key): void {
    this.#write(sortedSetDelete(key, [member]))
  }

  sortedSetIncrement(key: Key, member: Key, by = 1): void {
    this.#write(sortedSetIncrement(key, member, by))
  }

  streamAdd(key: Key, fields: Entries, options?: StreamAddOptions): void {
    this.#write(streamAdd(key, fields, options))
  }

  streamDelete(key: Key, ids: Ids): void {
    this.#write(streamDelete(key, ids))
  }

  streamTrim(key: Key, options: TrimOptions): void {
    this.#write(streamTrim(key, options))
  }

  streamAck(key: Key, group: string, ids: Ids): void {
    this.#write(streamAck(key, group, ids))
  }

  /** Queues any command. Its reply is in `replies` of the transaction's result. */
  send(args: readonly Argument[]): void {
    this.#write(typedCommand(args, true))
  }

  #read<T>(command: Command<T>): Promise<T> {
    this.#check(command)
    return this.#readNow(command)
  }

  #write(command: Command<unknown>): void {
    this.#check(command)
    this.#queue.push(command)
  }

  #check(command: Command<unknown>): void {
    if (this.#isOver) throw usage('The transaction is over.', 'Await everything that its body does, inside the body.')
    checkArguments(command.args)
    if (command.bucket === this.#bucket || this.#bucket === MANY_BUCKETS) return
    throw usage(
      `CROSSSLOT ${nameOf(command)} is about another bucket than the transaction.`,
      'Give all keys a common hash tag, as in {user:1}:name and {user:1}:mail.',
    )
  }
}
