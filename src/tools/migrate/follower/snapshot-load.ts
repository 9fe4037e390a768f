/**
 * Loads the snapshot of one master into its buckets. It reads the file twice, so that nothing is written unless all of
 * it fits.
 */
import {KvError} from '../../../errors.ts'
import {RecordCursor, RecordWriter, walkSealed} from '../../../record/codec.ts'
import {keyOfBucket, markName} from '../../../protocol/migration.ts'
import {RedisData} from '../../../redis-files/redis-data.ts'
import {KeySizes, REQUEST_CHANGES} from '../../transfer/key-sizes.ts'
import {requireRoom} from '../../cluster/target-room.ts'
import {newId, type Target} from '../target.ts'
import type {Spread} from '../../../base/spread.ts'
import type {Findings} from '../../../redis-files/findings.ts'
import type {BucketSender} from '../bucket-sender.ts'

/** The size of one round. A database's records all go to one node, which applies them in one go. */
const DATABASE_ROUND_BYTES = 256 * 1024
const CLUSTER_ROUND_BYTES = 4 * 1024 * 1024

export interface LoadOptions {
  readonly path: string
  readonly target: Target
  readonly sender: BucketSender
  readonly buckets: readonly number[]
  /** As in `Migration`. */
  readonly databases: number
  readonly tags: readonly number[]
  readonly spread?: Spread | null | undefined
  /** The mark that the buckets have when the load is complete. */
  readonly mark: string
  readonly signal: AbortSignal
  /** Called before kv's copy is deleted, with the number of keys that replace it. */
  readonly beforeClear: (keys: number) => Promise<void>
  readonly onProgress: (done: number, total: number) => void
}

/** Errors: E_UNSUPPORTED, E_TARGET, E_MIGRATION, those of `RedisData` and of `BucketSender`. */
export async function loadSnapshot(options: LoadOptions): Promise<Findings> {
  const {sender, buckets, databases, tags, spread, signal, onProgress} = options
  const data = await RedisData.open(options.path, signal)
  try {
    // Load expired keys too: the source sends a delete when a key expires there, and may extend its TTL before that.
    const reading = {isOfCluster: databases === 0, databaseTags: tags, spread, expiredAt: -Infinity, signal}
    const tell = (share: number): undefined => void onProgress(Math.floor(share * data.size), data.size)
    const sizes = new KeySizes()
    const findings = await data.read({...reading, afterStep: (share) => tell(share / 4)}, sizes)
    await requireFit(findings, sizes, options)
    await options.beforeClear(findings.keys)
    const [load, writer] = [newId(), new RecordWriter()]
    let rounds = 0
    const send = (): Promise<void> => {
      distribute(writer.frame(), sender)
      const mark = `${load}/${++rounds}`
      return sender.send(() => mark)
    }
    const roundBytes = databases === 0 || spread ? CLUSTER_ROUND_BYTES : DATABASE_ROUND_BYTES
    const afterStep = (share: number): Promise<void> | undefined =>
      tell((1 + 3 * share) / 4) ?? (writer.pendingBytes < roundBytes ? undefined : send())
    await sender.clear(buckets, load)
    await data.read({...reading, afterStep}, writer)
    await send()
    for (const bucket of buckets) sender.of(bucket)
    await sender.send(() => options.mark)
    await sender.drain()
    return findings
  } finally {
    data.close()
  }
}

async function requireFit(findings: Findings, {bytes}: KeySizes, options: LoadOptions): Promise<void> {
  const {target, buckets, databases} = options
  if (findings.unsupported.size > 0) {
    const text = `The old server has data that kv cannot hold: ${findings.unsupportedLines().join('; ')}.`
    throw new KvError(
      'E_UNSUPPORTED',
      text,
      'Delete that data on the old server and run `kv migrate start` again, or `kv migrate abort`.',
    )
  }
  if (databases > 0 && findings.databases.length > databases) throw tooFewDatabases(findings.databases.length - 1)
  const own = new Set(buckets)
  const foreign = bytes.findIndex((size, bucket) => size > 0 && !own.has(bucket))
  if (foreign >= 0) throw slotHasMoved(foreign)
  await requireRoom(await target.refresh(), target.link, bytes)
}

export function tooFewDatabases(index: number): KvError {
  const hint = `Run \`kv migrate abort\`, restart the nodes with --databases ${index + 1}, and start again.`
  return new KvError('E_TARGET', `The old server uses database ${index}, which the migration does not copy.`, hint)
}

/**
 * The error for a slot that moves on the source. Two masters would send the same key, in streams with no known order.
 */
export function slotHasMoved(slot?: number): KvError {
  return new KvError(
    'E_MIGRATION',
    `${slot === undefined ? 'Slots are' : `Slot ${slot} is`} moving between masters of the old cluster.`,
    'Let that finish. Then `kv migrate start` copies those masters again.',
  )
}

/**
 * Gives each bucket its records, as KVLOADs. They name the mark as their key, since the first record may continue a
 * key.
 */
function distribute(frames: Buffer, sender: BucketSender): void {
  const byBucket = new Map<number, number[]>()
  walkSealed(frames, new RecordCursor(), ({bucket, recordOff, recordEnd, changes}) => {
    const records = byBucket.get(bucket)
    if (records) records.push(recordOff, recordEnd, changes)
    else byBucket.set(bucket, [recordOff, recordEnd, changes])
  })
  const request = new RecordWriter()
  for (const [bucket, records] of byBucket) {
    for (let i = 0; i < records.length;) {
      for (let changes = 0; i < records.length && changes < REQUEST_CHANGES; i += 3) {
        request.append(frames, records[i], records[i + 1])
        changes += records[i + 2]!
      }
      sender.of(bucket).add(['KVLOAD', markName(keyOfBucket(bucket)), 'REPLACE', request.frame()])
    }
  }
}
