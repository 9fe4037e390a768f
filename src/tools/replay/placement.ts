/**
 * Refuses a replay whose keys clients would not find again. A replay writes stored names, such as `{3}foo` for `foo` of
 * database 3. A standalone server takes that for a name in the selected database. A kv cluster takes it for a key of
 * the database that has this tag there, which after SWAPDB is another one.
 */
import {NO_TAG, tagBucket, tagOf} from '../../base/database-tag.ts'
import {ownerOfKeys} from '../../base/keys/key-owner.ts'
import {databaseOfTag, ownerOfTag} from '../../base/spread.ts'
import {DATABASES_MAX} from '../../constants.ts'
import {hasTags} from '../../core/storage/keyspace/counts/tag-counts.ts'
import {KvError} from '../../errors.ts'
import {partitionOf} from '../../datalog/rebuild/partition-files.ts'
import {ownersIn, recordedDatabases} from '../../record/catalog.ts'
import type {Rebuilt} from '../../datalog/rebuild/rebuild.ts'
import type {ReplayTarget, TargetFacts} from './target.ts'

/** `matches`: which keys are written. Errors: E_TARGET, E_TEMP_FILE. */
export async function refuseMisplacing(
  rebuilt: Rebuilt,
  target: TargetFacts,
  matches: (key: Buffer) => boolean = () => true,
): Promise<void> {
  const {isCluster, databaseTags} = target
  // If the file does not say how many databases there were, refusing too much is the lesser harm.
  const own = ownersIn(rebuilt.catalog, recordedDatabases(rebuilt.catalog) ?? DATABASES_MAX)
  const isMisplaced = (tag: number): boolean => {
    const database = databaseOfTag(own, tag)
    if (ownerOfKeys(own, tag) !== tag) return false
    if (!isCluster || ownerOfTag(target.spread, tag) !== tag) return true
    return databaseTags !== undefined && databaseOfTag(target, tag) !== database
  }
  if (!Array.from({length: DATABASES_MAX}, (_, tag) => tag).some(isMisplaced)) return
  const key = await findKey(rebuilt, (name) => {
    const tag = tagOf(name, 0, name.length)
    return tag !== NO_TAG && isMisplaced(tag) && matches(name)
  })
  if (key === undefined) return
  const tag = tagOf(key, 0, key.length)
  const database = databaseOfTag(own, tag)
  const what =
    isCluster && ownerOfTag(target.spread, tag) === tag
      ? `After SWAPDB, the keys of database ${database} would land in database ${databaseOfTag(target, tag)} of the target`
      : `The target ${isCluster ? 'has a spread database' : 'is a standalone server'}, where the keys of database ${database} would get names such as ${key.toString('utf8', 0, 60)}`
  throw new KvError(
    'E_TARGET',
    `${what}; nothing was written.`,
    `Use kv restore for a kv cluster, or replay each database by itself with --db ${database}. To write the stored names, add --cluster-keys.`,
  )
}

/**
 * Tells a kv cluster which tags belong to databases, because a replay writes their keys as a cluster client would.
 * Errors: E_TEMP_FILE, those of `ReplayTarget.claimTags`.
 */
export async function claimDatabases(rebuilt: Rebuilt, target: ReplayTarget): Promise<void> {
  if (target.facts.databaseTags === undefined) return
  const own = ownersIn(rebuilt.catalog)
  const tags = Array.from({length: DATABASES_MAX}, (_, tag) => tag).filter((tag) => ownerOfKeys(own, tag) === tag)
  const databases: number[] = []
  for (const [partition, candidates] of Map.groupBy(tags, (tag) => partitionOf(tagBucket(tag)))) {
    const {keys} = (await rebuilt.load(partition)).effects.keyspace.tags
    databases.push(...candidates.filter((tag) => keys[tag]! > 0))
  }
  await target.claimTags({databases, cluster: []})
}

async function findKey(rebuilt: Rebuilt, isWanted: (key: Buffer) => boolean): Promise<Buffer | undefined> {
  for (const [partition, buckets] of Map.groupBy(rebuilt.summary.known.filter(hasTags), partitionOf)) {
    const store = await rebuilt.load(partition)
    for (const bucket of buckets) for (const {key} of store.keys(bucket)) if (isWanted(key)) return Buffer.from(key)
  }
  return undefined
}
