/** INFO search: a line for each index that the user may read, with the statistics of all copies on this node. */
import type {Field} from '../../execution/stats/info-field.ts'
import {NO_TAG} from '../../../base/database-tag.ts'
import {userOf} from '../../execution/admission/guard.ts'
import {NO_DATABASE} from '../../execution/command/database-indexes.ts'
import type {Context} from '../../execution/context.ts'

export function searchFields({engine, session}: Context): Field[] {
  const {indexes, cursors} = engine.search
  const {mayDoAll, selectors} = userOf(engine, session)
  const lines = indexes.all.flatMap(({stored, index, progress}, i): Field[] => {
    const db = stored.tag === NO_TAG ? NO_DATABASE : engine.databases.indexOf(stored.tag)
    if (
      !mayDoAll &&
      !selectors.some((one) => index.schema.prefixes.every((prefix) => one.hasAllKeysOf(db, 'read', prefix)))
    )
      return []
    const figures = {
      name: encodeURIComponent(Buffer.from(stored.name, 'latin1').toString()),
      ...(db !== NO_DATABASE && {db}),
      documents: index.documentCount,
      bytes: index.bytes,
      failures: index.failureCount,
      built: progress,
      linked: 1 - index.unlinkedCount / Math.max(1, index.vectorCount),
    }
    return [
      [
        `search_index_${i}`,
        Object.entries(figures)
          .map((pair) => pair.join('='))
          .join(),
      ],
    ]
  })
  return [['search_number_of_indexes', lines.length], ['search_cursor_bytes', cursors.bytes], ...lines]
}
