/**
 * `kv database spread`: takes a database through the phases of base/spread.ts. The phase is in the cluster map, so this
 * process keeps no state, and another run goes on where one has ended.
 *
 * Old keys are deleted only when their copies are on the disks. Online that is once, at the end; offline it is after
 * each megabyte, which needs little spare memory.
 */
import {spreadDatabase, type SpreadPhase} from '../../base/spread.ts'
import {ReplyError} from '../../client/errors.ts'
import {KvError} from '../../errors.ts'
import {unfinishedText} from '../../datalog/rebuild/unfinished-spread.ts'
import {filledBuckets, spreadKeyCount, syncLogs} from '../cluster/target-room.ts'
import {ReplayTarget} from '../replay/target.ts'
import {sendAll} from '../cluster/bulk-writer.ts'
import {Mirror} from './mirror.ts'
import {OldKeys} from './old-keys.ts'
import {Packer, namesIn, type Parcel} from './parcels.ts'
import {SpreadCheck, type Checked} from './spread-check.ts'
import type {ClusterState} from '../cluster/cluster-state.ts'

const SYNC_MS = 60_000
/** The limit for requests that move or delete keys. */
const FEW = {atOnce: 64}
/** Offline, the old keys are deleted whenever so many bytes are copied. */
const MOVE_BYTES = 1024 * 1024
/** Writes pause for about this multiple of the check's duration. The check reads all keys on the same machines. */
const WAIT_FACTORS = {copy: 1.2, move: 4}
/** Deleting a copy by its name costs about as much as listing this many keys of the cluster port. */
const DROP_COST_KEYS = 15

export type SpreadStep = 'read' | 'check' | 'copy' | 'move' | 'undo'

export interface SpreadOptions extends Checked {
  readonly signal: AbortSignal
  /** Asked before a database with keys is closed to writers, for about `waitMs`. Errors: E_REFUSED. */
  readonly confirm: (keys: number, waitMs: number) => Promise<void>
  readonly onProgress: (step: SpreadStep, done: number, total: number) => void
}

export interface SpreadResult {
  /** The number of keys that this run has copied or moved. */
  readonly keys: number
  readonly wasSpread: boolean
  /** How long this run has kept writers out. */
  readonly closedMs: number
}

/**
 * Errors: E_NOT_FOUND, E_TARGET, E_REFUSED before anything changes; E_PARTIAL or E_INTERRUPTED after; those of
 * the connection.
 */
export function spread(options: SpreadOptions): Promise<SpreadResult> {
  return withRun(options, (run) => run.spread())
}

/** Deletes the copies, and lets the database take writes again. Errors: as `spread`. */
export function abortSpread(options: SpreadOptions): Promise<void> {
  return withRun(options, (run) => run.abort())
}

async function withRun<T>(options: SpreadOptions, work: (run: Run) => Promise<T>): Promise<T> {
  const {link, database, signal} = options
  const state = await link.state()
  const other = spreadDatabase(state) ?? database
  if (other !== database) {
    const text = `Database ${other} is spread already, and a cluster can have only one spread database.`
    throw new KvError('E_TARGET', text, `Use that one, with a prefix for each application, or start another cluster.`)
  }
  const others = state.members.filter(({isDown}) => !isDown).map(({host, port}) => ({host, port}))
  const target = await ReplayTarget.connect([link.address, ...others], {access: link.access, signal})
  const tag = state.spread?.tag ?? state.databaseTags?.[database] ?? database
  const mirror = new Mirror(link, tag, signal)
  return work(new Run(options, state, new OldKeys(target, tag, signal), mirror)).finally(() =>
    Promise.all([target.close(), mirror.close()]),
  )
}

class Run {
  readonly #options: SpreadOptions
  readonly #state: ClusterState
  readonly #old: OldKeys
  readonly #mirror: Mirror
  readonly #check: SpreadCheck
  #phase: SpreadPhase | 'none'
  #done = 0
  #closedMs = 0

  constructor(options: SpreadOptions, state: ClusterState, old: OldKeys, mirror: Mirror) {
    this.#options = options
    this.#state = state
    this.#old = old
    this.#mirror = mirror
    this.#check = new SpreadCheck(options, state, old, mirror)
    this.#phase = state.spread?.phase ?? 'none'
  }

  async spread(): Promise<SpreadResult> {
    const wasSpread = this.#phase === 'done'
    if (this.#phase === 'none') await this.#look()
    try {
      await this.#convert()
    } catch (error) {
      throw error instanceof KvError && this.#phase !== 'none' ? this.#unfinished(error) : error
    }
    return {keys: this.#done, wasSpread, closedMs: this.#closedMs}
  }

  /** Runs the checks and asks for confirmation, before anything changes. */
  async #look(): Promise<void> {
    const {isOffline, confirm, onProgress} = this.#options
    const databases = await this.#check.databases()
    const total = await this.#old.estimate()
    const beganMs = performance.now()
    await this.#catchUp(total)
    await this.#check.names(databases)
    const keys = await this.#check.sizes((done) => onProgress('check', done, total))
    const factor = WAIT_FACTORS[isOffline ? 'move' : 'copy']
    if (keys > 0) await confirm(keys, factor * (performance.now() - beganMs))
    await this.#catchUp(total)
  }

  #catchUp(total: number): Promise<void> {
    return this.#mirror.catchUp((records) => this.#options.onProgress('read', Math.min(records, total), total))
  }

  async #convert(): Promise<void> {
    const isAt = (phase: SpreadPhase | 'none'): boolean => this.#phase === phase
    const beganMs = performance.now()
    if (isAt('none')) await this.#enter('checking')
    const total = await this.#old.count()
    if (isAt('checking') || isAt('copying')) await this.#catchUp(total)
    if (isAt('checking')) await this.#checkAgain()
    const copies = isAt('copying') && !this.#options.isOffline
    if (copies) await this.#copy(total)
    if (isAt('copying')) await this.#enter('moving')
    if (isAt('moving') && !copies) await this.#move(total)
    if (isAt('moving')) await this.#enter('cleaning')
    if (!isAt('cleaning')) return
    this.#closedMs = Math.round(performance.now() - beganMs)
    await this.#mirror.close()
    await this.#old.clear()
    // Sync the deletion, or a power cut could bring the old keys back as keys of the spread database.
    await this.#sync(total)
    await this.#enter('done')
  }

  /** Checks the names again, because writers on either port may have added one since the first check. */
  async #checkAgain(): Promise<void> {
    const {link} = this.#options
    const state = await link.state()
    try {
      if (state.spread!.tag !== this.#old.tag)
        throw new KvError(
          'E_TARGET',
          'SWAPDB has exchanged the database meanwhile. Nothing was changed.',
          'Run this again.',
        )
      await this.#check.names(state.spread!.databases)
    } catch (error) {
      if (!(error instanceof KvError && error.code === 'E_TARGET')) throw error
      // In a later phase, another process has passed this check, and the conflicting key is its copy.
      if ((await link.state()).spread?.phase === 'checking') {
        await this.#enter('none')
        throw error
      }
    }
    await this.#enter('copying')
  }

  async *#parcels(): AsyncGenerator<Parcel> {
    const packer = new Packer(this.#mirror.store)
    for await (const bucket of this.#mirror.each()) {
      for (const parcel of packer.parcels(bucket)) {
        if (this.#options.signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
        yield parcel
      }
    }
  }

  async #copy(total: number): Promise<void> {
    const count = (keys: number): void => this.#options.onProgress('copy', (this.#done += keys), total)
    const copy = (parcel: Parcel): Promise<void> => this.#old.copy(parcel).then(() => count(parcel.keys))
    await sendAll(this.#parcels(), copy, {bytesOf: ({bytes}) => bytes})
    await this.#sync(total)
  }

  /** A node that is full takes its keys in a later pass, when the first ones have made room. */
  async #move(total: number): Promise<void> {
    const refusals: ReplyError[] = []
    for (let before = -1; (await this.#old.count()) > 0;) {
      if (before === this.#done && refusals[0]) throw refusals[0]
      before = this.#done
      await this.#catchUp(total)
      const parcels: Parcel[] = []
      let bytes = 0
      for await (const parcel of this.#parcels()) {
        parcels.push(parcel)
        if ((bytes += parcel.bytes) < MOVE_BYTES) continue
        await this.#moveParcels(parcels.splice(0), refusals, total)
        bytes = 0
      }
      await this.#moveParcels(parcels, refusals, total)
    }
  }

  async #moveParcels(parcels: readonly Parcel[], refusals: ReplyError[], total: number): Promise<void> {
    const copied: Parcel[] = []
    const copy = (parcel: Parcel): Promise<void> =>
      this.#old.copy(parcel).then(
        () => void copied.push(parcel),
        (error: unknown) => {
          if (!(error instanceof ReplyError && error.word === 'OOM')) throw error
          refusals[0] = error
        },
      )
    await sendAll(parcels, copy, FEW)
    await this.#sync(copied.length)
    await sendAll(copied, (parcel) => this.#old.drop(namesIn(parcel)), FEW)
    this.#done = copied.reduce((sum, {keys}) => sum + keys, this.#done)
    this.#options.onProgress('move', this.#done, total)
  }

  async #sync(keys: number): Promise<void> {
    if (keys > 0) await syncLogs(this.#options.link, SYNC_MS)
  }

  async abort(): Promise<void> {
    const {database} = this.#options
    if (this.#phase === 'none') throw new KvError('E_NOT_FOUND', `Database ${database} is not being spread.`)
    if (this.#phase === 'copying') await this.#dropCopies()
    else if (this.#phase !== 'checking') {
      const hint =
        this.#phase === 'done'
          ? 'To get an ordinary one, use kv backup and kv restore --db --into.'
          : `Finish with \`kv database spread ${database}\`.`
      throw new KvError('E_TARGET', `The old keys of database ${database} may be gone, so there is no way back.`, hint)
    }
    await this.#enter('none')
  }

  /** A copy is a key of the cluster port that has the name of an old key. The search begins at the cheaper side. */
  async #dropCopies(): Promise<void> {
    const {link, onProgress} = this.#options
    const old = this.#old
    const [oldKeys, portKeys] = await Promise.all([old.count(), spreadKeyCount(this.#state, link)])
    const count = (keys: number): void => onProgress('undo', (this.#done += keys), Math.min(oldKeys, portKeys))
    if (portKeys < DROP_COST_KEYS * oldKeys)
      return sendAll(await filledBuckets(link), (bucket) => old.dropCopiesIn(bucket).then(count), FEW)
    for await (const names of old.pages()) {
      await sendAll(names, (name) => old.dropCopy(name), FEW)
      count(names.length)
    }
  }

  async #enter(phase: SpreadPhase | 'none'): Promise<void> {
    await this.#options.link.call(['KVSPREAD', String(this.#options.database), phase])
    this.#phase = phase
  }

  #unfinished({code, message}: KvError): KvError {
    const {database} = this.#options
    const phase = this.#phase as SpreadPhase
    const cure = message.startsWith('OOM') ? 'Add a node, or raise the limit with `kv config set maxmemory SIZE`. ' : ''
    const abort = phase === 'checking' || phase === 'copying' ? ', or add --abort to go back' : ''
    return new KvError(
      code === 'E_INTERRUPTED' ? code : 'E_PARTIAL',
      `${message.replace(/\.?$/, '.')} No key is lost. ${unfinishedText(database, phase)}`,
      `${cure}Run \`kv database spread ${database}\` again to continue${abort}.`,
    )
  }
}
