/**
 * The client library of `kv`: `import {connect} from '@kvdev/kv/client'`. This file is all that is public;
 * src/docs/client.md is its manual.
 *
 *     import {connect} from '@kvdev/kv/client'
 *
 *     const client = await connect('127.0.0.1:7379')
 *     await client.set('greeting', 'hello')
 *     await client.map('product:1').set({name: 'lamp', price: 30})
 *     await client.close()
 *
 * Times are milliseconds unless a name says otherwise (`ex` of `set` is seconds, as in Redis). Values are text unless a
 * method or an option says buffer. Every error is a `ClientError` with a stable `code` and an `outcome`: `none` (it did
 * not run), `done` (it ran) or `maybe` (unknown).
 */
export {connect, KvClient, type PopOptions, type SendOptions, type SetAndGetOptions} from './kv-client.ts'
export {KvBloom, type BloomOptions} from './types/kv-bloom.ts'
export {KvIndex, type SearchOptions, type SearchResult} from './types/kv-index.ts'
export {KvJson, type JsonPatch, type JsonPath, type JsonReadOptions, type JsonSetOptions} from './types/kv-json.ts'
export {KvList} from './types/kv-list.ts'
export {KvMap} from './types/kv-map.ts'
export {KvScript, type ScriptCallOptions, type ScriptOptions} from './types/kv-script.ts'
export {KvSet} from './types/kv-set.ts'
export {KvSortedSet} from './types/kv-sorted-set.ts'
export {KvStream} from './types/kv-stream.ts'
export {KvStreamGroup} from './types/kv-stream-group.ts'
export {Pipeline, type PipelineResult} from './batch/pipeline.ts'
export {Subscription, type SubscribeOptions} from './pubsub/subscription.ts'
export type {GapEvent, MessageEvent, SubscriptionEvent} from './pubsub/events.ts'
export {Transaction} from './batch/transaction.ts'
export {ClientError, ReplyError, type Outcome} from './errors.ts'
export type {Address} from '../base/address.ts'
export type {TlsOptions} from './connection/access.ts'
export type {Entries, SetOptions, Value} from './commands/commands.ts'
export type {Argument} from '../resp/request-encoder.ts'
export type {Key} from './routing/key-bucket.ts'
export type {IterateOptions} from './types/value-scan.ts'
export type {FindOptions, ListEnd, MoveOptions, PoppedValues, PushOptions} from './commands/list-commands.ts'
export type {BackoffOptions, CallOptions, ConnectOptions, WaitOptions} from './options.ts'
export type {KvReply} from './protocol/plain-reply.ts'
export type {TransactionOptions, TransactionResult} from './batch/run-transaction.ts'
export type {ScanOptions} from './scan.ts'
export type {
  BoundOptions,
  CombineOptions,
  PoppedScores,
  RangeOptions,
  RankOptions,
  ScoreEnd,
  ScoreOptions,
  Scores,
} from './commands/sorted-set-commands.ts'
export type {
  Claimed,
  ClaimIdleOptions,
  ConsumerInfo,
  GroupInfo,
  Ids,
  PageOptions,
  PendingEntry,
  PendingOptions,
  StreamAddOptions,
  StreamEntry,
  StreamRangeOptions,
  StreamReadOptions,
  TrimOptions,
} from './commands/stream-commands.ts'
