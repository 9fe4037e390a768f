/** INFO clients and INFO cpu. */
import {isPoller} from '../../execution/session/session.ts'
import type {Context} from '../../execution/context.ts'
import type {HostFacts} from '../../execution/host.ts'
import type {Field} from '../../execution/stats/info-field.ts'

/** On the standalone port, the connections with which kv watches its nodes do not count. */
export function clients(c: Context, facts: HostFacts): readonly Field[] {
  const {blocking, cluster, host, parking, tracking} = c.engine
  let connected = 0
  let largestOutput = 0
  let subscribed = 0
  let watching = 0
  let watchedKeys = 0
  for (const {owedBytes, subscriptions, watched, name} of host.sessions()) {
    if (c.database === null || !isPoller({name})) connected++
    largestOutput = Math.max(largestOutput, owedBytes)
    if (subscriptions !== null) subscribed++
    if (watched.size > 0) watching++
    watchedKeys += watched.size
  }
  const {commits} = c.engine
  return [
    ['connected_clients', connected],
    ['cluster_connections', cluster?.links.all.filter(({isConnected}) => isConnected).length ?? 0],
    ['maxclients', facts.maxClients],
    ['client_recent_max_output_buffer', largestOutput],
    ['blocked_clients', parking.waitingCount + blocking.count + commits.paused.size + commits.blocked.size],
    ['tracking_clients', tracking.clientCount],
    ['pubsub_clients', subscribed],
    ['watching_clients', watching],
    ['clients_in_timeout_table', blocking.timedCount],
    ['total_watched_keys', watchedKeys],
    ['total_blocking_keys', blocking.keyCount + commits.sleepers.keyCount],
    ['total_blocking_keys_on_nokey', blocking.groupKeyCount],
  ]
}

export function cpu(facts: HostFacts): readonly Field[] {
  const {process: whole, thread} = facts.cpu()
  const seconds = (us: number): string => (us / 1e6).toFixed(6)
  return [
    ['used_cpu_sys', seconds(whole.system)],
    ['used_cpu_user', seconds(whole.user)],
    ['used_cpu_sys_children', seconds(0)],
    ['used_cpu_user_children', seconds(0)],
    ['used_cpu_sys_main_thread', seconds(thread.system)],
    ['used_cpu_user_main_thread', seconds(thread.user)],
  ]
}
