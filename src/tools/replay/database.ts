/**
 * One database out of a log or savefile: its bucket alone is rebuilt, and its keys lose their tag. The spread one needs
 * all buckets.
 */
import {tagBucket} from '../../base/database-tag.ts'
import {SPREAD_TAG, hiddenBytes, ownerOf, tagOfDatabase} from '../../base/spread.ts'
import type {BucketStore, RebuiltKey} from '../../datalog/rebuild/bucket-store.ts'
import type {Content} from '../../datalog/rebuild/open-content.ts'
import type {Rebuilt, RebuildOptions} from '../../datalog/rebuild/rebuild.ts'

/** Without `db`, rebuilds everything that the options select. Errors: as `Content.rebuild`. */
export async function rebuildDatabase(
  content: Content,
  db: number | undefined,
  options: RebuildOptions,
): Promise<Rebuilt> {
  if (db === undefined) return content.rebuild(options)
  const rebuild = (tag: number): Promise<Rebuilt> =>
    content.rebuild(tag === SPREAD_TAG ? options : {...options, buckets: new Set([tagBucket(tag)])})
  const rebuilt = await rebuild(db)
  const tag = tagIn(rebuilt, db)
  if (tag === db) return rebuilt
  // The database has another tag, as after SWAPDB. That is known only once the log has been read, so read it again.
  await rebuilt.close()
  return rebuild(tag)
}

/** The keys of a bucket; with `db` only those of that database, as its clients name them. */
export function* keysOf(
  store: BucketStore,
  bucket: number,
  rebuilt: Rebuilt,
  db: number | undefined,
): Generator<RebuiltKey, void> {
  if (db === undefined) {
    yield* store.keys(bucket)
    return
  }
  const tag = tagIn(rebuilt, db)
  for (const entry of store.keys(bucket)) {
    const {key} = entry
    if (ownerOf(rebuilt.catalog?.spread, key) === tag) yield {...entry, key: key.subarray(hiddenBytes(tag, key))}
  }
}

function tagIn({catalog}: Rebuilt, db: number): number {
  return tagOfDatabase(catalog ?? {}, db)
}
