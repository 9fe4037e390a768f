/**
 * Keeps a new savefile from replacing one with keys that it lacks. A node that lost its memory in a restart saves
 * little or nothing when it stops gracefully, and the existing file may have the only remaining data.
 *
 *   a save    kv.save, kv.save.used --> does the new content continue all buckets of the old?     yes: the old one may be deleted
 *   a start   kv.save.used          -'                                                            no:  it becomes kv.save.kept-<its time>
 *
 * A bucket *continues* if it is present and has at least as many changes. If this node knows that buckets restarted
 * empty, that count means nothing, and any file that it has not written since is kept. Each savefile names the `.used`
 * file that it continues, so that an ordinary start need not read that file.
 *
 * A node saves only the buckets of which it is master, so in a cluster each failover or move makes it keep a file. Such
 * files must not pile up, so the limit on kept files also counts a bucket that another node serves.
 */
import * as fsp from 'node:fs/promises'
import {basename, dirname, join} from 'node:path'
import {BUCKET_COUNT, SAVEFILES_KEPT_MAX} from '../../constants.ts'
import {describeErrno, errnoCode, linkTarget, nodeFileSystem} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {RecordCursor} from '../../record/codec.ts'
import {OP_CLEAR, OP_MAP_SET, OP_PARTS, OP_PART_SET, OP_SET, OP_SET_RANGE} from '../../record/op.ts'
import {readSavefile, savefileHeader} from '../../savefile/savefile.ts'
import type {NodeLog} from '../log.ts'

const MAKES_KEY = new Set([OP_SET, OP_SET_RANGE, OP_MAP_SET, OP_PART_SET, OP_PARTS])

/** What a savefile has, as far as that says whether another may take its place. */
export class SavedBuckets {
  readonly #seq = new Float64Array(BUCKET_COUNT).fill(-1)
  readonly #hasKeys = new Uint8Array(BUCKET_COUNT)

  note(bucket: number, seq: number, hasKeys: boolean): void {
    this.#seq[bucket] = seq
    this.#hasKeys[bucket] = Number(hasKeys)
  }

  /** The record is one of its own. */
  noteRecord({bucket, seq, op}: RecordCursor): void {
    const hasKeys = op !== OP_CLEAR && this.#hasKeys[bucket] === 1
    this.note(bucket, seq, MAKES_KEY.has(op) || hasKeys)
  }

  continuesIn(newer: SavedBuckets, bucket: number): boolean {
    return newer.#seq[bucket]! >= this.#seq[bucket]!
  }

  /** Buckets with keys that this has, and `newer` does not go on with. */
  missingIn(newer: SavedBuckets): number {
    return this.#count((bucket) => !this.continuesIn(newer, bucket))
  }

  /** Buckets with keys of which none of the others has any, and that do not continue. */
  onlyHere(others: readonly SavedBuckets[], continues: (bucket: number) => boolean): number {
    return this.#count((bucket) => !continues(bucket) && others.every((other) => other.#hasKeys[bucket] === 0))
  }

  #count(isWanted: (bucket: number) => boolean): number {
    let count = 0
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.#hasKeys[bucket] === 1 && isWanted(bucket)) count++
    return count
  }
}

/** Whether this node is in that cluster, and another node that is up is master of the bucket. */
export type IsElsewhere = (clusterId: string | undefined, bucket: number) => boolean

export class OlderSavefiles {
  readonly #log: NodeLog
  readonly #address: () => string
  readonly #isElsewhere: IsElsewhere
  /** The files whose content this process has loaded, and written last. */
  readonly #known = new Map<'loaded' | 'written', {readonly crc: number; readonly buckets: SavedBuckets}>()
  #hasRestarted = false

  /** `address`: where this node serves clients, for what is to be typed. */
  constructor(log: NodeLog, address: () => string, isElsewhere: IsElsewhere) {
    this.#log = log
    this.#address = address
    this.#isElsewhere = isElsewhere
  }

  /** `crc`: of the header, by which the file is known again. */
  remember(what: 'loaded' | 'written', crc: number, buckets: SavedBuckets): void {
    this.#known.set(what, {crc, buckets})
  }

  /** Buckets that were lost begin empty: what was saved before is not the past of what will be. */
  restarted(): void {
    this.#known.clear()
    this.#hasRestarted = true
  }

  /**
   * Before `newer` takes the place of the savefile at `path`, and some day that of the used one. Returns what the new
   * file shall say of the latter: the CRC of its header, 0: there is none. Errors: E_SAVEFILE; then nothing may be
   * replaced.
   */
  async beforeSave(path: string, newer: SavedBuckets): Promise<number> {
    const file = await linkTarget(path)
    await this.#keepIfNeeded(file, file, newer)
    return (await this.#keepIfNeeded(`${file}.used`, file, newer)) ?? 0
  }

  /**
   * Before the savefile at `path`, which has `loaded`, takes the place of the used one. `succeeds`: what it says of
   * that. Errors: E_SAVEFILE.
   */
  async beforeMarked(path: string, loaded: SavedBuckets, succeeds: number): Promise<void> {
    const file = await linkTarget(path)
    const used = await savefileHeader(`${file}.used`).catch(() => null)
    if (used === null || used.crc !== succeeds) await this.#keepIfNeeded(`${file}.used`, file, loaded)
  }

  /** Null: there is no such file, or it was kept; else the CRC of its header. */
  async #keepIfNeeded(file: string, base: string, newer: SavedBuckets): Promise<number | null> {
    const stat = await fsp.stat(file).catch(() => null)
    if (!stat?.isFile() || stat.size === 0) return null
    const header = await savefileHeader(file).catch(() => null)
    const known = [...this.#known.values()].find(({crc}) => crc === header?.crc)?.buckets
    const buckets = known ?? (header && (await contentOf(file))?.buckets)
    const isFollowed = known !== undefined || !this.#hasRestarted
    const missing = buckets?.missingIn(isFollowed ? newer : new SavedBuckets()) ?? null
    if (missing === 0) return header!.crc
    const kept = await keepAs(file, nameOfKept(base, header?.createdUnixMs ?? stat.mtimeMs))
    this.#tell(kept, missing, stat.size)
    await this.#limit(base, newer)
    return null
  }

  #tell(kept: string, buckets: number | null, bytes: number): void {
    const to = this.#address()
    if (buckets === null)
      return this.#log.warn(
        {kept, bytes},
        "the file at the savefile's path is damaged or not a kv savefile: it is kept under this name; delete it if you do not need it",
      )
    const lost = `if they are lost, bring them back with one more node: kv node start --port 0 --join ${to} --load ${kept} --accept-loss`
    const served = `if they are served without its keys: kv log replay ${kept} --to ${to} --mode overwrite`
    const words = `an older savefile has keys in ${buckets} buckets that the new one lacks: it is kept under this name`
    this.#log.warn({kept, buckets, bytes}, `${words}; ${lost}; ${served}; delete it if you do not need it`)
  }

  /** Of too many, the oldest that can be spared go. One that may have the only keys of a bucket stays, and is named. */
  async #limit(base: string, newest: SavedBuckets): Promise<void> {
    const names = (await fsp.readdir(dirname(base))).filter((name) => name.startsWith(`${basename(base)}.kept-`)).sort()
    const excess = names.length - SAVEFILES_KEPT_MAX
    if (excess <= 0) return
    const files = names.map((name) => join(dirname(base), name))
    const spare = (await this.#spareOf(files, newest)).slice(0, excess)
    for (const file of spare) {
      await fsp.unlink(file)
      this.#log.warn(
        {removed: file},
        `more than ${SAVEFILES_KEPT_MAX} older savefiles were kept: deleting the oldest one whose buckets are all in newer files or on other nodes`,
      )
    }
    if (spare.length === excess) return
    const words =
      'many older savefiles are kept, and each has keys of buckets that no newer one has: review them, and delete those you do not need'
    this.#log.warn({count: names.length - spare.length, folder: dirname(base)}, words)
  }

  /**
   * The files, oldest first, whose buckets all have keys in a newer file, or continue in the newest or on another node.
   */
  async #spareOf(files: readonly string[], newest: SavedBuckets): Promise<string[]> {
    const newer = [newest]
    const spare: string[] = []
    for (const file of files.toReversed()) {
      const content = await contentOf(file)
      if (content === null) continue
      const {buckets, clusterId} = content
      const continues = (bucket: number): boolean =>
        !this.#hasRestarted && (buckets.continuesIn(newest, bucket) || this.#isElsewhere(clusterId, bucket))
      if (buckets.onlyHere(newer, continues) === 0) spare.unshift(file)
      newer.push(buckets)
    }
    return spare
  }
}

/** Null: it is damaged. */
async function contentOf(file: string): Promise<{buckets: SavedBuckets; clusterId: string | undefined} | null> {
  const buckets = new SavedBuckets()
  const cursor = new RecordCursor()
  try {
    const {clusterId} = await readSavefile(file, (buf, frame) => {
      cursor.openFrame(buf, frame)
      while (cursor.next()) buckets.noteRecord(cursor)
    })
    return {buckets, clusterId}
  } catch (error) {
    if (error instanceof KvError) return null
    throw error
  }
}

/** kv.save.kept-2026-12-20T04-33-12.345Z: a colon is not for names of files. */
export function nameOfKept(savefile: string, createdUnixMs: number): string {
  return `${savefile}.kept-${new Date(createdUnixMs).toISOString().replaceAll(':', '-')}`
}

/**
 * Gives the file a second name, so that it is never without one, and the first can be replaced; returns that name.
 * Where the disk knows no links it is renamed.
 */
async function keepAs(file: string, wanted: string): Promise<string> {
  try {
    for (let count = 1; ; count++) {
      const name = count === 1 ? wanted : `${wanted}-${count}`
      if (await isSameFile(file, name)) return name
      if (!(await linkOrRename(file, name))) continue
      await nodeFileSystem.syncFolder(dirname(name))
      return name
    }
  } catch (error) {
    throw new KvError(
      'E_SAVEFILE',
      `${file} has keys that the new savefile lacks, and cannot be kept as ${wanted}: ${describeErrno(error)}`,
      `check the disk and the permissions of ${dirname(file)}; or move that file away yourself`,
    )
  }
}

async function isSameFile(a: string, b: string): Promise<boolean> {
  const [one, other] = [await fsp.stat(a), await fsp.stat(b).catch(() => null)]
  return one.ino === other?.ino && one.dev === other.dev
}

/** False: the name is taken. */
async function linkOrRename(from: string, to: string): Promise<boolean> {
  try {
    await fsp.link(from, to)
    return true
  } catch (error) {
    if (errnoCode(error) === 'EEXIST') return false
    if (!['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EMLINK'].includes(errnoCode(error))) throw error
  }
  if ((await fsp.stat(to).catch(() => null)) !== null) return false
  await fsp.rename(from, to)
  return true
}
