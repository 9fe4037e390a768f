/** Chooses the ports and the database of a run. */
import {dataTarget, type DataTarget} from '../connection/data-target.ts'
import {Session} from '../exec/session/session.ts'
import type {ConnectFlags} from '../connection/connect.ts'

interface TargetFlags extends ConnectFlags {
  readonly db?: number | undefined
  readonly prefix?: string | undefined
}

/**
 * Without --db, a run on a cluster port uses all masters. A single node that has only the keys of databases gets the
 * temporary keys in database 0 instead: on its cluster port, they would change what names mean for `kv exec` while the
 * run lasts (key-finder.ts). Errors: as `dataTarget` and `Session.open`.
 */
export async function benchTarget(flags: TargetFlags): Promise<DataTarget> {
  const target = await dataTarget(flags)
  if (target.db !== undefined || flags.prefix !== undefined) return target
  const session = await Session.open(target, {retryMs: 0, note: () => undefined})
  try {
    await session.look()
    const {ports, choice, reach} = session
    if (choice !== 'auto' || reach !== 'standalone' || ports.given.masters.length > 1) return target
    return {...target, seeds: [(await ports.of('standalone'))!.home]}
  } finally {
    session.cut()
  }
}
