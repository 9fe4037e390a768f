/**
 * A backup's view of one master: a connection, and the buckets that this master has agreed to send
 * (core/commands/internal/backup-command.ts).
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {formatBuckets, parseBuckets} from '../../base/bucket-ranges.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import type {Access} from '../../client/connection/access.ts'
import type {PageHead, Released} from '../../protocol/backup.ts'

const CONNECT_MS = 2_000
/** A node that is silent for so long is given up. The cluster has replaced it by then. */
const REPLY_MS = 10_000

/** Gets whole records. */
export type TakeRecords = (records: Buffer) => void

/**
 * The methods throw only E_BACKUP. A node that goes away is not an error: the source loses its buckets, and `isGone` is
 * set.
 */
export class Source {
  readonly buckets = new Set<number>()
  /** Buckets whose snapshots are not finished. */
  left = 0
  /** The last page brought its buckets up to date. */
  isCurrent = false
  isGone = false
  readonly #connection: Connection

  private constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Returns null if the node is unreachable. Errors: those of a login. */
  static async connect(address: Address, access: Access): Promise<Source | null> {
    try {
      return new Source(
        await Connection.connect(address, {...access, connectTimeoutMs: CONNECT_MS, replyTimeoutMs: REPLY_MS}),
      )
    } catch (error) {
      if (isUnreachable(error)) return null
      throw error
    }
  }

  /** Asks the node to send these buckets. Returns how many of them it has accepted. */
  async follow(wanted: readonly number[]): Promise<number> {
    const taken = parseBuckets(replyText(await this.#send('FOLLOW', formatBuckets(wanted))) ?? '') ?? []
    for (const bucket of taken) this.buckets.add(bucket)
    this.left += taken.length
    this.isCurrent &&= taken.length === 0
    return taken.length
  }

  /** `holdMs`: the node holds its writes from now on, for at most so long. */
  async read(take: TakeRecords, holdMs?: number): Promise<void> {
    const reply = await (holdMs === undefined ? this.#send('READ') : this.#send('HOLD', String(holdMs)))
    if (!isList(reply)) return
    const [head, ...pieces] = reply
    const {dropped, left, isCurrent} = JSON.parse(replyText(head)!) as PageHead
    for (const piece of pieces) take(piece as Buffer)
    for (const bucket of parseBuckets(dropped) ?? []) this.buckets.delete(bucket)
    this.left = left
    this.isCurrent = isCurrent
  }

  /** Null: the node is gone. */
  async release(): Promise<Released | null> {
    const text = replyText(await this.#send('RELEASE'))
    return this.isGone ? null : (JSON.parse(text!) as Released)
  }

  close(): void {
    this.isGone = true
    this.isCurrent = false
    this.left = 0
    this.buckets.clear()
    this.#connection.close()
  }

  async #send(...words: string[]): Promise<Reply> {
    if (this.isGone) return null
    const reply = await this.#connection.send(['KVBACKUP', ...words]).catch((error: unknown) => {
      if (isUnreachable(error)) return undefined
      throw error
    })
    if (reply !== undefined && !isError(reply)) return reply
    if (reply !== undefined && !/^(LOADING|CLUSTERDOWN|TRYAGAIN)/.test(reply.text))
      throw refused(this.#connection.address, reply.text)
    this.close()
    return null
  }
}

function refused(address: Address, why: string): KvError {
  const name = formatAddress(address)
  if (why.includes('unknown command'))
    return new KvError(
      'E_BACKUP',
      `${name} runs a version of kv without backups.`,
      'Upgrade every node first, or copy the folder "log" from the data dir of every node.',
    )
  const hint = why.startsWith('NOPERM')
    ? 'Name a user with `+kvbackup +cluster|state allkeys alldbs`: --user NAME.'
    : undefined
  return new KvError('E_BACKUP', `${name} refuses the backup: ${why}.`, hint)
}
