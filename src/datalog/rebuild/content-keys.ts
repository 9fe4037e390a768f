/**
 * Sums up the keys of rebuilt content for `kv keys`, with the sizes that they would have in a node's memory. One
 * partition is in memory at a time.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {REBUILD_PARTITIONS} from '../../constants.ts'
import {databasesIn} from '../../core/storage/keyspace/key-names.ts'
import {KeyTally} from '../../core/storage/keyspace/key-tally.ts'
import {KvError} from '../../errors.ts'
import {ownersIn} from '../../record/catalog.ts'
import type {KeyQuery, KeyReport} from '../../base/monitoring/key-report.ts'
import type {Rebuilt} from './rebuild.ts'

/** A report for each partition. Errors: E_TEMP_FILE, E_INTERRUPTED. */
export async function* keyReports(rebuilt: Rebuilt, query: KeyQuery, signal: AbortSignal): AsyncGenerator<KeyReport> {
  const databaseOf = databasesIn(ownersIn(rebuilt.catalog))
  for (let partition = 0; partition < REBUILD_PARTITIONS; partition++) {
    await nextTurn()
    if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
    if (rebuilt.records(partition) === 0) continue
    const {keyspace} = (await rebuilt.load(partition)).effects
    const tally = new KeyTally(keyspace, query, databaseOf)
    for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
      const steps = tally.add(bucket)
      while (steps.next().done !== true);
    }
    yield tally.report
  }
}
