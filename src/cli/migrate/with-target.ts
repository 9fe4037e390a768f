/** Connects the commands of `kv migrate` to the cluster that their flags name. */
import {Target} from '../../tools/migrate/target.ts'
import {withCluster, type ConnectFlags} from '../connection/connect.ts'
import {changeSettings} from '../config/cluster-settings.ts'
import type {StartOptions} from '../../tools/migrate/start.ts'

/** Errors: those of `work` and of the connection. */
export function withTarget<T>(flags: ConnectFlags, work: (target: Target) => Promise<T>): Promise<T> {
  return withCluster(flags, async (link) => {
    const target = await Target.over(link)
    return work(target).finally(() => target.close())
  })
}

export const storeSettings: StartOptions['storeSettings'] = (link, words) => changeSettings(link, 'SET', words)
