/**
 * Keeps a new savefile from replacing one with keys that it lacks. A node that lost its memory in a restart saves
 * little or nothing when it stops gracefully, and the existing file may have the only remaining data.
 *
 *   a save    kv.save, kv.save.used -.  does the new content continue   yes: the old file may be deleted
 *   a start   kv.save.used ----------'  all buckets of the old file?    no:  it becomes kv.save.kept-<its time>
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

/** A summary of a savefile's buckets, which is enough to decide whether another file may replace it. */
export class SavedBuckets {
  readonly #seq = new Float64Array(BUCKET_COUNT).fill(-1)
  readonly #hasKeys = new Uint8Array(BUCKET_COUNT)

  note(bucket: number, seq: number, hasKeys: boolean): void {
    this.#seq[bucket] = seq
    this.#hasKeys[bucket] = Number(hasKeys)
  }

  /** Updates the summary with one record of this savefile. */
  noteRecord({bucket, seq, op}: RecordCursor): void {
    const hasKeys = op !== OP_CLEAR && this.#hasKeys[bucket] === 1
    this.note(bucket, seq, MAKES_KEY.has(op) || hasKeys)
  }

  continuesIn(newer: SavedBuckets, bucket: number): boolean {
    return newer.#seq[bucket]! >= this.#seq[bucket]!
  }

  /** Counts the buckets that have keys in this file and do not continue in `newer`. */
  missingIn(newer: SavedBuckets): number {
    return this.#count((bucket) => !this.continuesIn(newer, bucket))
  }

  /**
   * Counts the buckets that have keys in this file, have none in any of `others`, and for which `continues` is false.
   */
  onlyHere(others: readonly SavedBuckets[], continues: (bucket: number) => boolean): number {
    return this.#count((bucket) => !continues(bucket) && others.every((other) => other.#hasKeys[bucket] === 0))
  }

  #count(isWanted: (bucket: number) => boolean): number {
    let count = 0
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.#hasKeys[bucket] === 1 && isWanted(bucket)) count++
    return count
  }
}

/** True if this node is in the given cluster, and another live node is the bucket's master. */
export type IsElsewhere = (clusterId: string | undefined, bucket: number) => boolean

export class KeptSavefiles {
  readonly #log: NodeLog
  readonly #address: () => string
  readonly #isElsewhere: IsElsewhere
  /** Summaries of the file that this process loaded, and of the file that it wrote last. */
  readonly #known = new Map<'loaded' | 'written', {readonly crc: number; readonly buckets: SavedBuckets}>()
  #hasRestarted = false

  /** `address` returns this node's client address, for the commands that log messages suggest. */
  constructor(log: NodeLog, address: () => string, isElsewhere: IsElsewhere) {
    this.#log = log
    this.#address = address
    this.#isElsewhere = isElsewhere
  }

  /** `crc` is the CRC of the file's header, by which the file is recognized later. */
  remember(what: 'loaded' | 'written', crc: number, buckets: SavedBuckets): void {
    this.#known.set(what, {crc, buckets})
  }

  /** Called when lost buckets start again empty. Future savefiles then do not continue the earlier ones. */
  restarted(): void {
    this.#known.clear()
    this.#hasRestarted = true
  }

  /**
   * Call this before `newer` replaces the savefile at `path`. Keeps that file, and the `.used` file that `newer` will
   * replace later, if `newer` does not continue them. Returns the header CRC of the `.used` file that `newer`
   * continues, or 0 if there is none. Errors: E_SAVEFILE, after which nothing may be replaced.
   */
  async beforeSave(path: string, newer: SavedBuckets): Promise<number> {
    const file = await linkTarget(path)
    await this.#keepIfNeeded(file, file, newer)
    return (await this.#keepIfNeeded(`${file}.used`, file, newer)) ?? 0
  }

  /**
   * Call this before the savefile at `path`, whose content is `loaded`, replaces the `.used` file. `succeeds` is the
   * header CRC of the `.used` file that it is known to continue. Errors: E_SAVEFILE.
   */
  async beforeMarked(path: string, loaded: SavedBuckets, succeeds: number): Promise<void> {
    const file = await linkTarget(path)
    const used = await savefileHeader(`${file}.used`).catch(() => null)
    if (used === null || used.crc !== succeeds) await this.#keepIfNeeded(`${file}.used`, file, loaded)
  }

  /**
   * Keeps the file under another name if `newer` does not continue it. Returns the CRC of its header if it may be
   * replaced, or null if it was kept or does not exist.
   */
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

  /**
   * Above SAVEFILES_KEPT_MAX kept files, deletes the oldest redundant ones. A file that may have a bucket's only keys
   * stays, and a warning is logged.
   */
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
   * Returns the redundant files, oldest first. In such a file, each bucket has keys in a newer file, or continues in
   * the newest file or on another node.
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

/** Reads a savefile's summary. Returns null if the file is damaged. */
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

/** Returns a name like kv.save.kept-2026-12-20T04-33-12.345Z. It has no colons, which some file systems forbid. */
export function nameOfKept(savefile: string, createdUnixMs: number): string {
  return `${savefile}.kept-${new Date(createdUnixMs).toISOString().replaceAll(':', '-')}`
}

/**
 * Hard-links the file under a second name and returns that name, so that the first can be replaced and the content
 * always has a name. On a file system without hard links the file is renamed.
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

/** Returns false if `to` already exists. */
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
