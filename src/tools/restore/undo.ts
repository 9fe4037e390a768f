/**
 * `kv restore --undo`: brings back the keys that a flush or the drop of an index has deleted, while their databases
 * serve.
 *
 *   the masters begin to watch for deletions -> read the log, which must reach that moment -> write
 *
 * There is no fence. A key is left out if the log has a later change of it, if it exists, or if its master has seen it
 * deleted. So no moment is uncovered. Each key appears atomically. If a bucket gets another master, that one has no
 * watch, and all of this runs again. The undo's own writes are later changes too, so a further round or run writes only
 * what is left. They are marked, so a further round also tells how many keys the earlier ones have really written.
 */
import {setImmediate as nextTurn, setTimeout as sleep} from 'node:timers/promises'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {LEVEL_10} from '../../base/feature-level.ts'
import {printable} from '../../base/monitoring/printable.ts'
import {databaseOfTag} from '../../base/spread.ts'
import {ReplyError} from '../../client/errors.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {requireSettled} from '../../datalog/rebuild/unfinished-spread.ts'
import {RestoreContent} from '../../datalog/restore/restore-content.ts'
import {KvError} from '../../errors.ts'
import {restoreInWords} from '../../protocol/restore.ts'
import {UNWATCHED, type UndoStep} from '../../protocol/undo.ts'
import {HistoryReader} from '../cluster/history.ts'
import {syncLogs, compressesValues} from '../cluster/target-room.ts'
import {newId} from '../migrate/target.ts'
import {shortRanges} from '../text/ranges.ts'
import {counted, formatCount} from '../text/units.ts'
import {KeySender} from '../transfer/key-sender.ts'
import {isLargeKey} from '../transfer/key-sizes.ts'
import {importMode, undoMode} from '../transfer/load-mode.ts'
import {eventsOfFlush} from './flush-event.ts'
import {lackOfRoom, tooSmall} from './restore-room.ts'
import {RestoreTarget, type TargetOptions} from './restore-target.ts'
import {bucketsOfEvents, gapText, withParts, type Part} from './undo-source.ts'
import {UndoWatches} from './undo-watches.ts'
import type {HistoryEvent} from '../../base/monitoring/cluster-event.ts'
import type {StoredIndex} from '../../base/search/stored-index.ts'
import type {BucketStore} from '../../datalog/rebuild/bucket-store.ts'
import {addressOf, type ClusterState} from '../cluster/cluster-state.ts'
import type {RestoreOptions} from './restore.ts'

const ROUND_PAUSE_MS = 200
const TURN_KEYS = 2_000
const DEFINITION_CHARS_MAX = 1_000
const CURES = new Map([
  ['OOM', 'Raise the limit with `kv config set maxmemory SIZE`. '],
  ['NOPERM', 'Log in as a user who may write all keys. '],
])

export interface UndoOptions
  extends TargetOptions, Pick<RestoreOptions, 'paths' | 'acceptsLoss' | 'isDryRun' | 'onProgress'> {
  readonly event: number
  /** Called before the first write. Errors: E_REFUSED. */
  readonly announce: (plan: UndoPlan) => Promise<void>
}

export interface UndoPlan {
  readonly events: readonly HistoryEvent[]
  /** The databases that get keys, by their present numbers. None for a flush on the cluster port. */
  readonly databases: readonly number[]
  readonly keys: number
  readonly expired: number
  readonly memoryBytes: number
  readonly remarks: readonly string[]
}

export interface UndoResult extends UndoPlan {
  /** Keys of the plan that clients had written or deleted meanwhile. */
  readonly kept: number
}

/** What is left to bring back at the beginning of a round. */
interface Measured extends Pick<UndoPlan, 'keys' | 'expired' | 'memoryBytes'> {
  /** By bucket. */
  readonly bytes: Float64Array
  readonly gaps: readonly string[]
  /** The buckets of the undo in which the log has not reached the beginning of the watches. */
  readonly behind: readonly number[]
}

/** Errors: E_NOT_FOUND, E_USAGE and E_TARGET before the first write; E_PARTIAL or E_INTERRUPTED after it. */
export function undoFlush(options: UndoOptions): Promise<UndoResult> {
  return RestoreTarget.with(options, async (target) => {
    const {state} = target
    requireSettled(state)
    if (state.restore) {
      const text = `The restore of ${restoreInWords(state.restore)} has not finished. Nothing was written.`
      throw new KvError('E_RESTORE', text, 'Run that one again, or end it with `kv restore --abort`.')
    }
    const events = eventsOfFlush(await new HistoryReader(options.link).next(), options.event)
    if (!options.acceptsLoss) requireRunningLog(state)
    return new Undo(options, target, events).run()
  })
}

class Undo {
  readonly #options: UndoOptions
  readonly #target: RestoreTarget
  readonly #events: readonly HistoryEvent[]
  /** The other parts of the same FLUSHALL, whose keys no data log had. */
  readonly #unlogged: readonly HistoryEvent[]
  /** Undefined below LEVEL_10, where masters do not watch. */
  readonly #id: string | undefined
  readonly #expiredAt = Date.now()
  /** 1 for each bucket to which keys have been sent. */
  readonly #sent = new Uint8Array(BUCKET_COUNT)
  #plan: UndoPlan | null = null
  #hasBegun = false
  /** All keys have been sent, so a further round only counts. */
  #isWritten = false
  /** How many keys are known to be back. */
  #back = 0

  constructor(options: UndoOptions, target: RestoreTarget, events: readonly HistoryEvent[]) {
    const isOffered = events.some(({id, isLogged}) => id === options.event && isLogged !== false)
    this.#options = options
    this.#target = target
    this.#unlogged = events.filter(({isLogged}) => isOffered && isLogged === false)
    this.#events = events.filter((event) => !this.#unlogged.includes(event))
    this.#id = (target.state.level ?? 0) >= LEVEL_10 ? newId() : undefined
  }

  async run(): Promise<UndoResult> {
    const {link, timeoutMs, isDryRun} = this.#options
    try {
      for (let endMs = Infinity, back = -1; ; await sleep(ROUND_PAUSE_MS)) {
        const obstacle = await this.#round()
        if (obstacle === null) break
        if (this.#back > back) endMs = performance.now() + timeoutMs
        else if (performance.now() > endMs) throw obstacle
        back = this.#back
      }
      if (this.#hasBegun) await syncLogs(link, timeoutMs)
    } catch (error) {
      if (!this.#hasBegun) throw error
      await this.#report('stopped', this.#back).catch(() => undefined)
      throw error instanceof KvError ? unfinished(error, this.#back, this.#plan!.keys) : error
    }
    if (this.#hasBegun) await this.#report('finished', this.#back)
    return {...this.#plan!, kept: isDryRun ? 0 : this.#plan!.keys - this.#back}
  }

  /** Returns null if the undo is complete, and otherwise why it needs another round. */
  async #round(): Promise<KvError | null> {
    const [options, {state}] = [this.#options, this.#target]
    using watches = new UndoWatches()
    if (this.#id !== undefined) await watches.begin(options.link, this.#id, bucketsOfEvents(this.#events, state))
    const choice = {...options, ownId: this.#hasBegun ? this.#id : undefined}
    return await withParts(choice, state, this.#events, (parts) => this.#use(parts, watches))
  }

  async #use(parts: readonly Part[], watches: UndoWatches): Promise<KvError | null> {
    const {acceptsLoss, isDryRun} = this.#options
    const left = await this.#measure(parts, watches)
    if (left.gaps.length > 0 && !acceptsLoss) {
      const hint =
        'To bring these keys back all the same, add --accept-loss. To look at them first, restore them into a free database with --db N --until TIME --into M.'
      throw this.#refusal(left.gaps.join(' '), hint)
    }
    if (left.behind.length > 0 && !acceptsLoss) {
      const which = `${counted(left.behind.length, 'bucket')} (${shortRanges(formatBuckets(left.behind))})`
      const hint =
        'Name the folder of a running data log, not a copy, and see `kv cluster check`. To use the log as it is, add --accept-loss.'
      return this.#refusal(`The data log lacks the newest changes of ${which}, which may be deletions.`, hint)
    }
    const isFirst = this.#plan === null
    if (isFirst) await this.#begin(parts, left)
    else if (left.behind.length === 0) this.#back = parts[0]!.aftermath.ownKeys
    if (isDryRun || left.keys === 0 || this.#isWritten) return null
    const sender = await this.#write(parts, left.keys)
    if (sender instanceof KvError) return sender
    this.#isWritten = true
    // A request that was repeated finds its own keys, and counts them as kept. The log knows better.
    const isExact = sender.kept === 0 || this.#id === undefined || acceptsLoss
    return isExact ? null : new KvError('E_TARGET', 'The keys are not counted yet.')
  }

  #refusal(text: string, hint: string): KvError {
    return new KvError('E_TARGET', this.#hasBegun ? text : `${text} Nothing was written.`, hint)
  }

  /** Errors: E_TARGET if the keys do not fit, E_REFUSED. */
  async #begin(parts: readonly Part[], {keys, expired, memoryBytes, bytes, gaps}: Measured): Promise<void> {
    const [options, target] = [this.#options, this.#target]
    options.onProgress('place', 0, 1)
    const lack = keys > 0 && (await lackOfRoom(options, bytes, {isFreeing: true}))
    if (lack) {
      const {code, message, hint} = tooSmall(lack, null)
      throw new KvError(code, `${message} Nothing was written.`, hint)
    }
    const indexes = parts.flatMap((part) => part.indexes)
    const states = await target.compareIndexes(indexes)
    const remarks = [
      ...this.#unlogged.map(({id, text}) => `No data log had the keys of event ${id}, so they stay deleted: ${text}.`),
      ...parts.flatMap(({source}) => source.remarks),
      ...gaps,
      ...indexRemarks(indexes, states),
    ]
    const databases = parts
      .flatMap(({tags}) => (tags ? databaseOfTag(target.state, tags.to) : []))
      .sort((a, b) => a - b)
    this.#plan = {events: this.#events, databases, remarks: [...new Set(remarks)], keys, expired, memoryBytes}
    await options.announce(this.#plan)
    if (options.isDryRun || (keys === 0 && !states.includes('none'))) return
    await this.#report('started', keys)
    this.#hasBegun = true
    for (const part of parts) await target.addIndexes(part.indexes)
  }

  async #report(step: UndoStep, keys: number): Promise<void> {
    if (this.#id !== undefined) await this.#target.reportUndo(this.#options.event, step, keys)
  }

  #contentOf({source, tags, without}: Part): RestoreContent {
    return new RestoreContent({...source, tags, without, expiredAt: this.#expiredAt, signal: this.#options.signal})
  }

  async #measure(parts: readonly Part[], watches: UndoWatches): Promise<Measured> {
    const bytes = new Float64Array(BUCKET_COUNT)
    const [gaps, behind] = [[] as string[], new Set<number>()]
    const compresses = await compressesValues(this.#options.link)
    let [keys, expired] = [0, 0]
    for (const part of parts) {
      const measures = await this.#contentOf(part).measure(compresses, (share) =>
        this.#options.onProgress('read', share, 1),
      )
      measures.bytes.forEach((size, bucket) => (bytes[bucket]! += size))
      keys = measures.keys.reduce((sum, count) => sum + count, keys)
      expired += measures.expired
      gaps.push(...[gapText(part, measures.keys) ?? []].flat())
      // A further round counts the keys of the earlier ones, in any bucket.
      const isWanted = (one: number): boolean => measures.keys[one]! > 0 || this.#sent[one] === 1
      for (const bucket of watches.behind(part.aftermath, isWanted)) behind.add(bucket)
    }
    const memoryBytes = bytes.reduce((sum, size) => sum + size)
    return {keys, expired, memoryBytes, bytes, gaps, behind: [...behind].sort((a, b) => a - b)}
  }

  /** Returns the error if a master has no watch. */
  async #write(parts: readonly Part[], total: number): Promise<KeySender | KvError> {
    const {onProgress, signal} = this.#options
    const large = new Set<number>()
    const sender = new KeySender(
      this.#target.keys,
      this.#id === undefined ? importMode(false) : undoMode(this.#id),
      large,
    )
    let count = 0
    const sendBucket = async (store: BucketStore, bucket: number): Promise<void> => {
      for (const key of store.keys(bucket)) {
        let changes = 0
        count++
        this.#sent[bucket] = 1
        if (isLargeKey(key)) large.add(count)
        store.describe(key, (change) => sender.write(change, changes++ === 0))
        const pause = sender.sendIfFull() ?? (count % TURN_KEYS === 0 && nextTurn())
        if (!pause) continue
        await pause
        onProgress('write', sender.done, total)
        if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
      }
    }
    try {
      for (const part of parts)
        for await (const {store, buckets} of this.#contentOf(part).loaded())
          for (const bucket of buckets) await sendBucket(store, bucket)
      await sender.finish()
      return sender
    } catch (error) {
      await sender.abandon()
      if (error instanceof ReplyError && error.word === UNWATCHED) return error
      throw error
    } finally {
      this.#back += sender.done - sender.kept
    }
  }
}

function indexRemarks(indexes: readonly StoredIndex[], states: readonly (string | undefined)[]): string[] {
  const shown = (text: string): string => printable(Buffer.from(text, 'latin1').toString(), DEFINITION_CHARS_MAX)
  return indexes.flatMap(({name, args}, i) => {
    if (states[i] === 'same') return []
    if (states[i] === 'none') return `This brings back the search index ${shown(name)}.`
    return (
      `The search index ${shown(name)} has another definition now, and keeps it. ` +
      `Before the flush it was: ${shown(args.join(' '))}`
    )
  })
}

/** Errors: E_TARGET. */
function requireRunningLog({members}: ClusterState): void {
  const logs = members.filter(({log}) => log !== undefined)
  if (logs.length === 0 || logs.some(({isDown}) => !isDown)) return
  throw new KvError(
    'E_TARGET',
    `The data log ${addressOf(logs[0]!)} is down, so it may lack the flush or later deletions. Nothing was written.`,
    'Start it, and run this again. To use the log as it is, add --accept-loss.',
  )
}

function unfinished({code, message, hint}: KvError, done: number, total: number): KvError {
  const cure = CURES.get(message.split(' ')[0]!) ?? (code === 'E_TARGET' && hint ? `${hint} ` : '')
  return new KvError(
    code === 'E_INTERRUPTED' ? code : 'E_PARTIAL',
    `${message.replace(/\.?$/, '.')} ${formatCount(done)} of ${counted(total, 'key')} are back, and none was overwritten.`,
    `${cure}Run the same command again to continue.`,
  )
}
