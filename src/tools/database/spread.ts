/**
 * `kv database spread`: takes a database through the phases of base/spread.ts. The phase is in the cluster map, so this process keeps no state, and another
 * run goes on where one has ended.
 *
 * Old keys are deleted only when their copies are on the disks. Online that is once, at the end; offline it is after each page, which needs no spare memory.
 */
import {keyBucket} from '../../base/crc16.ts'
import {NO_TAG, tagOf} from '../../base/database-tag.ts'
import {isReceiptKey} from '../../base/receipt-key.ts'
import {LEVEL_SPREAD, spreadDatabase, type Spread, type SpreadPhase} from '../../base/spread.ts'
import {ReplyError} from '../../client/errors.ts'
import {BUCKET_COUNT, VALUE_BYTES_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {unfinishedText} from '../../datalog/rebuild/unfinished-spread.ts'
import {keyInWords} from '../../redis-files/findings.ts'
import {BucketTable, addressOf, type ClusterState} from '../cluster/cluster-state.ts'
import {databaseCounts, isSpreadEmpty, requireLevel, roomsFor, syncLogs} from '../cluster/target-room.ts'
import {ReplayTarget} from '../replay/target.ts'
import {formatBytes} from '../text/units.ts'
import {OldKeys, eachName} from './old-keys.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

const SYNC_MS = 60_000

export type SpreadStep = 'check' | 'copy' | 'move' | 'undo'

export interface SpreadOptions {
  readonly link: ClusterLink
  readonly database: number
  /** Keys are moved instead of copied, and the database takes no reads meanwhile. */
  readonly isOffline: boolean
  readonly signal: AbortSignal
  /** Asked before a database with keys is closed to writers. Errors: E_REFUSED. */
  readonly confirm: (keys: number) => Promise<void>
  readonly onProgress: (step: SpreadStep, done: number, total: number) => void
}

export interface SpreadResult {
  /** That this run has copied or moved. */
  readonly keys: number
  readonly wasSpread: boolean
}

/** Errors: E_LEVEL, E_NOT_FOUND, E_TARGET, E_REFUSED before anything changes; E_PARTIAL or E_INTERRUPTED after; those of the connection. */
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
  requireLevel(state, LEVEL_SPREAD)
  const other = spreadDatabase(state) ?? database
  if (other !== database) {
    const text = `Database ${other} is spread already, and a cluster can have only one spread database.`
    throw new KvError('E_TARGET', text, `Use that one, with a prefix for each application, or start another cluster.`)
  }
  const others = state.members.filter(({isDown}) => !isDown).map(({host, port}) => ({host, port}))
  const target = await ReplayTarget.connect([link.address, ...others], {access: link.access, signal})
  const tag = state.spread?.tag ?? state.databaseTags?.[database] ?? database
  return work(new Run(options, state, new OldKeys(target, tag, signal))).finally(() => target.close())
}

class Run {
  readonly #options: SpreadOptions
  readonly #state: ClusterState
  readonly #old: OldKeys
  #phase: SpreadPhase | 'none'
  #done = 0

  constructor(options: SpreadOptions, state: ClusterState, old: OldKeys) {
    this.#options = options
    this.#state = state
    this.#old = old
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
    return {keys: this.#done, wasSpread}
  }

  /** Before anything changes. */
  async #look(): Promise<void> {
    const {link, database, confirm, onProgress} = this.#options
    const counts = [...new Set(await databaseCounts(this.#state, link))]
    if (counts.length > 1) {
      const text = `The nodes have different numbers of databases (${counts.join(', ')}), and spreading fixes that number.`
      throw new KvError('E_TARGET', text, 'Restart them, one by one, with the same --databases.')
    }
    const [databases = 0] = counts
    if (databases === 0)
      throw new KvError('E_NOT_FOUND', 'No node has a standalone port.', 'Start the nodes with --standalone-port 6379.')
    if (database >= databases)
      throw new KvError('E_NOT_FOUND', `There is no database ${database}.`, `The last one is ${databases - 1}.`)
    const bytes = new Float64Array(BUCKET_COUNT)
    let keys = 0
    for await (const names of this.#old.pages()) {
      await eachName(names, async (name) => {
        this.#requireFreeName(name, Math.max(databases, this.#state.databaseTags?.length ?? 0))
        const [size] = await Promise.all([this.#old.bytesOf(name), this.#requireNoTwin(name)])
        if (size > VALUE_BYTES_MAX)
          throw this.#unfit(
            name,
            `takes more than ${formatBytes(VALUE_BYTES_MAX)}`,
            'Use kv backup and kv restore --db.',
          )
        bytes[keyBucket(name, 0, name.length)]! += size
      })
      onProgress('check', (keys += names.length), 0)
    }
    await this.#requireRoom(bytes)
    if (keys > 0) await confirm(keys)
  }

  /** The database's own tag counts too: a copy under such a name would look like an old key. */
  #requireFreeName(name: Buffer, databases: Spread['databases']): void {
    const tag = tagOf(name, 0, name.length)
    if (isReceiptKey(name) || (tag !== NO_TAG && tag < databases))
      throw this.#unfit(name, "begins like kv's own stored names", 'Rename such keys. `kv database check` lists them.')
  }

  async #requireNoTwin(name: Buffer): Promise<void> {
    if (await this.#old.hasTwin(name))
      throw this.#unfit(name, 'is also the name of a key of the cluster port', 'Delete or rename one of the two.')
  }

  #unfit(name: Buffer, what: string, hint: string): KvError {
    return new KvError(
      'E_TARGET',
      `The key ${keyInWords(name, this.#options.database)} ${what}. Nothing was changed.`,
      hint,
    )
  }

  async #requireRoom(bytes: Float64Array): Promise<void> {
    const {link, isOffline} = this.#options
    const table = new BucketTable(this.#state)
    for (const {member, needed, used, limit, limitName} of await roomsFor(this.#state, link, bytes)) {
      const hasOldKeys = table.isInSync(this.#old.bucket, member.slot)
      if (needed === 0 || !(needed + used > limit) || (isOffline && hasOldKeys)) continue
      const text = `${addressOf(member)} would need ${formatBytes(needed + used)} meanwhile, and ${limitName} is ${formatBytes(limit)}. Nothing was changed.`
      const offline = hasOldKeys
        ? ' With --offline the keys are moved instead of copied, and clients cannot read them meanwhile.'
        : ''
      throw new KvError(
        'E_TARGET',
        text,
        `Add a node, or raise the limit with \`kv config set maxmemory SIZE\`.${offline}`,
      )
    }
  }

  async #convert(): Promise<void> {
    const isAt = (phase: SpreadPhase | 'none'): boolean => this.#phase === phase
    if (isAt('none')) await this.#enter('checking')
    const total = await this.#old.count()
    if (isAt('checking')) await this.#checkAgain()
    const copies = isAt('copying') && !this.#options.isOffline
    if (copies) await this.#copy(total)
    if (isAt('copying')) await this.#enter('moving')
    if (isAt('moving') && !copies) await this.#move(total)
    if (isAt('moving')) await this.#enter('cleaning')
    if (!isAt('cleaning')) return
    await this.#old.clear()
    // After a power cut they must not come back as keys of the spread database.
    await this.#sync(total)
    await this.#enter('done')
  }

  /** Writers on either port may have added a name since the first look. */
  async #checkAgain(): Promise<void> {
    const {link} = this.#options
    const state = await link.state()
    const mayHaveTwins = !(await isSpreadEmpty(state, link))
    try {
      for await (const names of this.#old.pages()) {
        for (const name of names) this.#requireFreeName(name, state.spread!.databases)
        if (mayHaveTwins) await eachName(names, (name) => this.#requireNoTwin(name))
      }
    } catch (error) {
      if (!(error instanceof KvError && error.code === 'E_TARGET')) throw error
      // In a later phase another process has passed this check, and the twin is its copy.
      if ((await link.state()).spread?.phase === 'checking') {
        await this.#enter('none')
        throw error
      }
    }
    await this.#enter('copying')
  }

  async #copy(total: number): Promise<void> {
    for await (const names of this.#old.pages()) {
      await eachName(names, (name) => this.#old.copy(name))
      this.#options.onProgress('copy', (this.#done += names.length), total)
    }
    await this.#sync(total)
  }

  /** A node that is full takes its keys in a later pass, when the first ones have made room. */
  async #move(total: number): Promise<void> {
    const refusals: ReplyError[] = []
    for (let before = -1; (await this.#old.count()) > 0;) {
      if (before === this.#done && refusals[0]) throw refusals[0]
      before = this.#done
      for await (const names of this.#old.pages()) {
        const copied: Buffer[] = []
        await eachName(names, (name) =>
          this.#old.copy(name).then(
            () => void copied.push(name),
            (error: unknown) => {
              if (!(error instanceof ReplyError && error.word === 'OOM')) throw error
              refusals[0] = error
            },
          ),
        )
        await this.#sync(copied.length)
        await eachName(copied, (name) => this.#old.drop(name))
        this.#options.onProgress('move', (this.#done += copied.length), total)
      }
    }
  }

  async #sync(keys: number): Promise<void> {
    if (keys > 0) await syncLogs(this.#options.link, SYNC_MS)
  }

  async abort(): Promise<void> {
    const {database, onProgress} = this.#options
    if (this.#phase === 'none') throw new KvError('E_NOT_FOUND', `Database ${database} is not being spread.`)
    if (this.#phase === 'copying') {
      const total = await this.#old.count()
      for await (const names of this.#old.pages()) {
        await eachName(names, (name) => this.#old.dropCopy(name))
        onProgress('undo', (this.#done += names.length), total)
      }
    } else if (this.#phase !== 'checking') {
      const hint =
        this.#phase === 'done'
          ? 'To get an ordinary one, use kv backup and kv restore --db --into.'
          : `Finish with \`kv database spread ${database}\`.`
      throw new KvError('E_TARGET', `The old keys of database ${database} may be gone, so there is no way back.`, hint)
    }
    await this.#enter('none')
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
