/**
 * `--load`: a node that founds a cluster begins with the content of a data log or savefile; with `--accept-loss` one of a cluster brings back from it what that
 * cluster has lost, and nothing else. The file stays as it is and is not marked: it is named anew at each start by whoever wants it. A node of a cluster that is
 * started with the same flags by a machine must not bring old content back unasked; hence the second flag.
 *
 * Records go from the log's temporary files straight into the engine, bucket by bucket; nothing is in memory twice. The content is
 * there before the node serves its first client.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {bucketsWhere} from '../../base/bucket-ranges.ts'
import {REBUILD_PARTITIONS} from '../../constants.ts'
import {Replay} from '../../core/changes/replay.ts'
import {openContent} from '../../datalog/rebuild/open-content.ts'
import {KvError} from '../../errors.ts'
import {dropExpired, type LoadResult, type Saver} from '../savefile/saver.ts'
import {findPeers} from '../cluster/find-peers.ts'
import {isComplete} from '../../savefile/format.ts'
import {savefileExists, savefileHeader} from '../../savefile/savefile.ts'
import type {CatalogContent} from '../../record/catalog.ts'
import type {NodeAccess} from '../cluster/ask-node.ts'
import type {Engine} from '../../core/engine.ts'
import type {RebuildSummary} from '../../datalog/rebuild/rebuild.ts'
import type {NodeAddress, NodeOptions} from '../options.ts'

export interface ContentLoaded {
  readonly path: string
  readonly keys: number
  /** Keys whose time had come. */
  readonly expired: number
  /** Unix ms: as of when. */
  readonly lastTime: number
  /** Buckets of which the content says nothing. */
  readonly unknown: readonly number[]
  readonly unfinished: number
  readonly catalog: CatalogContent | undefined
}

/**
 * Brings the content that `options.load` names into the empty engine; null: it names none. Errors: E_USAGE if this node must not begin with it, or
 * if buckets of it are unknown and their loss is not accepted; those of the log or savefile.
 */
export async function loadContent(
  engine: Engine,
  options: NodeOptions,
  isFounder: boolean,
): Promise<ContentLoaded | null> {
  const {load: path} = options
  if (path === undefined) return null
  await refuseLoad(path, options, isFounder)
  const content = await openContent(path)
  try {
    const rebuilt = await content.rebuild({})
    try {
      const unknown = unknownIn(rebuilt.summary)
      if (!options.acceptsLoss) refuseUnknown(path, unknown)
      const replay = new Replay(engine.effects)
      for (let partition = 0; partition < REBUILD_PARTITIONS; partition++) {
        await rebuilt.each(partition, (record) => {
          replay.apply(record)
          // A log may have many lives of a large key.
          engine.keyspace.collect(Number.MAX_SAFE_INTEGER)
        })
        await nextTurn()
      }
      const expired = await dropExpired(engine)
      const {unfinished, lastTime} = rebuilt.summary
      return {
        ...{path, keys: engine.keyspace.keyCount, expired, lastTime},
        ...{unknown, unfinished: unfinished.length, catalog: rebuilt.catalog},
      }
    } finally {
      await rebuilt.close()
    }
  } finally {
    await content.close()
  }
}

/**
 * Whom this node joins. The savefile of a cluster that ended with this node is all that is left of it: started with the same flags as ever, the node does not
 * join nodes that are not there or wait for it, but begins the cluster anew. Errors: E_SAVEFILE if there is a cluster by now, in which the savefile's content
 * would be missing.
 */
export async function whomToJoin(
  {join = [], saveFile, host, port}: NodeOptions,
  id: string,
  isMember: boolean,
  access: NodeAccess,
): Promise<readonly NodeAddress[]> {
  if (join.length === 0 || isMember || saveFile === undefined) return join
  const header = await savefileHeader(saveFile)
  if (header === null || !isComplete(header)) return join
  const isFinal = header.kind === 'final'
  if (!('peers' in (await findPeers(join, {id, host, port, listensOn: host, access, isFree: true}))))
    return isFinal ? [] : join
  if (isFinal)
    throw new KvError(
      'E_SAVEFILE',
      `the savefile ${saveFile} has the content of a cluster that ended with this node; with --join it would not be loaded`,
      `load it in a cluster of its own, without --join; or bring it into that cluster with kv log replay, then move it away`,
    )
  throw new KvError(
    'E_SAVEFILE',
    `the savefile ${saveFile} has what a node had when it stopped and its cluster went on; this node is new there and would not load it`,
    `start it with the --data-dir it had then; or move the file away, and if kv cluster check names lost buckets, add --load with its new name and --accept-loss`,
  )
}

/**
 * Injects the savefile, or null. The data of a cluster with others is there already, unless this member was its last with data: then it is in the savefile of
 * that stop. An older one (SAVE) would bring back what was changed since; only a node that is alone takes it, as Redis does. Errors: E_SAVEFILE.
 */
export async function loadSaved(saver: Saver, isAlone: boolean, isNewcomer: boolean): Promise<LoadResult | null> {
  if (isAlone) return saver.load()
  const header = isNewcomer ? null : await savefileHeader(saver.path)
  return header && isComplete(header) ? saver.load() : null
}

/** For a node that came back with its own data. Errors: E_USAGE. */
export function requireNoLoad({load}: NodeOptions): void {
  if (load === undefined) return
  throw new KvError(
    'E_USAGE',
    `This node has data of its own, as its data dir says, and --load ${load} would mix it with other content.`,
    `Start it without --load. What its cluster has lost comes back with a node that has nothing: kv node start --port 0 --join HOST:PORT --load ${load} --accept-loss`,
  )
}

/** Errors: E_USAGE if this node has, or will have, other content. */
async function refuseLoad(path: string, options: NodeOptions, isFounder: boolean): Promise<void> {
  const {saveFile} = options
  const refuse = (why: string, hint: string): never => {
    throw new KvError('E_USAGE', `--load ${path} is for a node that founds a new cluster, but ${why}.`, hint)
  }
  const hint = `Add --accept-loss to bring back what that cluster has lost. Or start it without --load, then: kv log replay ${path} --to host:port.`
  if (!options.acceptsLoss) {
    if ((options.join?.length ?? 0) > 0) refuse('this one joins one', hint)
    if (!isFounder) refuse('this one belongs to a cluster, as its data dir says', hint)
  }
  if (options.isVoterOnly) refuse('this one holds no data (--voter-only)', 'Load it in a node that does.')
  if (saveFile !== undefined && (await savefileExists(saveFile))) {
    refuse(`there is a savefile too, ${saveFile}`, 'Decide which of the two is meant, and move the other one away.')
  }
}

/** Those of which a log has no whole image, and those that a savefile does not have. */
function unknownIn({known}: RebuildSummary): number[] {
  const isKnown = new Set(known)
  return bucketsWhere((bucket) => !isKnown.has(bucket))
}

/** A bucket that is lost is never served as empty without being told to. */
function refuseUnknown(path: string, unknown: readonly number[]): void {
  if (unknown.length === 0) return
  throw new KvError(
    'E_USAGE',
    `${path} has no whole image of ${unknown.length} buckets: nothing is known of them.`,
    'Add --accept-loss to begin with these empty.',
  )
}
