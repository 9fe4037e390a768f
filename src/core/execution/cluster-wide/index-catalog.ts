/** Changes the catalog's list of indexes. */
import {CATALOG_INDEX_BYTES_MAX, SEARCH_INDEXES_MAX} from '../../../constants.ts'
import {hasIndexName, ownerOfIndex, successorId, type StoredIndex} from '../../../base/search/stored-index.ts'
import {clientText} from '../../cluster/events/wording.ts'
import {changeCatalogThen, newToken} from './catalog-change.ts'
import {Refusal} from '../script/shebang.ts'
import {OK, type Answer} from '../waiting/waits.ts'
import type {Catalog, CatalogEntry} from '../../cluster/map/catalog.ts'
import type {Context} from '../context.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

/** Returns the new list. Runs again if another change of the catalog is committed first. Throws a Refusal. */
export type IndexEdit = (catalog: Catalog, token: string) => readonly StoredIndex[]

export function indexPlan(token: string, edit: IndexEdit): (catalog: Catalog) => CatalogEntry | null {
  return (catalog) => {
    if (catalog.tokens.includes(token)) return null
    const {indexes, version} = catalog
    const next = edit(catalog, token)
    const removed = indexes.filter((one) => !next.includes(one)).map(({id}) => id)
    const added = next.filter((one) => !indexes.includes(one))
    if (added.length > 0) checkIndexLimits(next)
    return removed.length + added.length === 0 ? null : {type: 'indexes', version, token, removed, added}
  }
}

function checkIndexLimits(all: readonly StoredIndex[]): void {
  if (all.length > SEARCH_INDEXES_MAX || JSON.stringify(all).length > CATALOG_INDEX_BYTES_MAX)
    throw new Refusal(
      `ERR a cluster may have ${SEARCH_INDEXES_MAX} indexes, with ${CATALOG_INDEX_BYTES_MAX / 2 ** 20} MB of definitions`,
    )
}

/** The index of this database that has the name or alias. */
export function storedNamed(
  {indexes, spread}: Pick<Catalog, 'indexes' | 'spread'>,
  owner: number,
  name: string,
): StoredIndex | undefined {
  return indexes.find((one) => ownerOfIndex(spread, one) === owner && hasIndexName(one, name))
}

/** Returns the offered indexes whose names are free, with new ids. An alias that is taken is left out. */
export function indexesToAdd(
  own: Pick<Catalog, 'indexes' | 'spread'>,
  offered: readonly StoredIndex[],
  token: string,
): StoredIndex[] {
  return offered.flatMap((one, i) => {
    const isFree = (name: string): boolean => !storedNamed(own, ownerOfIndex(own.spread, one), name)
    return isFree(one.name) ? {...one, id: successorId(token, i), aliases: one.aliases.filter(isFree)} : []
  })
}

/**
 * Prepares to drop the indexes that match now, as a flush does in Redis. The result drops them, and calls `done` when
 * no node has them. Until then FT commands wait on this node, so the flush itself may reply at once.
 */
export function indexDropper(
  c: Context,
  isDropped: (upkeep: Upkeep) => boolean,
): (done?: (answer: Answer) => void) => void {
  const {engine} = c
  const ids = engine.search.indexes.all.filter(isDropped).map(({stored}) => stored.id)
  if (ids.length === 0) return (done) => done?.(OK)
  const plan = indexPlan(newToken(c), ({indexes}) => indexes.filter(({id}) => !ids.includes(id)))
  const by = clientText(c.session)
  return (done) => {
    engine.search.pendingDrops++
    changeCatalogThen(engine, plan, by, (answer) => {
      engine.search.pendingDrops--
      engine.parking.wakePaused()
      done?.(answer)
    })
  }
}
