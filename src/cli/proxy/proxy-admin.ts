/** The admin port of `kv proxy`: the same paths and formats as a node's. */
import {KV_VERSION} from '../../constants.ts'
import {textAnswer, type Routes} from '../../node/admin/admin-server.ts'
import {METRICS_CONTENT_TYPE, metricsText, type Family, type Point} from '../../node/admin/metrics-text.ts'
import type {Proxy} from '../../proxy/proxy.ts'

export function proxyRoutes(proxy: Proxy): Routes {
  return {
    '/metrics': () => ({status: 200, type: METRICS_CONTENT_TYPE, body: metricsText(proxyMetrics(proxy))}),
    '/livez': () => textAnswer(200, 'ok\n'),
    '/readyz': () => {
      if (proxy.isDraining) return textAnswer(503, 'the proxy is stopping\n')
      return proxy.nodes.canServe ? textAnswer(200, 'ok\n') : textAnswer(503, 'no node answers\n')
    },
  }
}

export function proxyMetrics(proxy: Proxy): Family[] {
  const {counts, nodes, watch} = proxy
  const endpoints = [...nodes.endpoints.values()].filter(({health}) => health !== 'clusterPort')
  const {user, system} = process.cpuUsage()
  return [
    gauge('kv_proxy_info', 'The version of the proxy.', [{value: 1, labels: {version: KV_VERSION}}]),
    gauge('kv_proxy_clients', 'Connected clients.', proxy.clientCount),
    gauge('kv_proxy_max_clients', 'The most clients that the proxy accepts.', proxy.maxClients),
    gauge('kv_proxy_unread_bytes', 'Replies that clients have not read.', proxy.unreadBytes),
    gauge('kv_proxy_batches_enabled', '1 if the cluster runs repeated writes once.', +(nodes.hello?.state === 'on')),
    gauge('kv_proxy_topology_known', '1 if the proxy has listed the nodes.', +watch.hasTopology),
    gauge(
      'kv_proxy_node_up',
      '1 if the node answers and the cluster calls it up.',
      endpoints.map(({name, isGood}) => ({value: +isGood, labels: {node: name}})),
    ),
    gauge(
      'kv_proxy_node_connections',
      'Connections of clients to the node.',
      endpoints.map(({name, sessionCount}) => ({value: sessionCount, labels: {node: name}})),
    ),
    counter('kv_proxy_connections_total', 'Clients that have connected.', counts.connections),
    counter('kv_proxy_requests_total', 'Requests of clients.', counts.requests),
    counter('kv_proxy_lane_requests_total', 'Requests that went straight to their masters.', counts.laneRequests),
    counter('kv_proxy_node_losses_total', 'Connections to nodes that were lost or given up.', counts.losses),
    counter('kv_proxy_moves_total', 'Connections that have moved to a better node.', counts.moves),
    counter('kv_proxy_retries_total', "Times that a client's requests had to be sent again.", counts.retries),
    counter('kv_proxy_unknown_outcomes_total', 'Requests whose outcome is unknown.', counts.unknownOutcomes),
    counter('kv_proxy_no_master_total', 'Requests that the proxy gave up with CLUSTERDOWN.', counts.noMasterErrors),
    counter('kv_proxy_message_gaps_total', 'Times that a subscriber may have missed messages.', counts.gaps),
    counter('kv_proxy_put_backs_total', 'Pops that were undone because their client had left.', counts.putBacks),
    counter(
      'kv_proxy_disconnects_total',
      'Clients that the proxy has disconnected.',
      Object.entries(counts.disconnects).map(([reason, value]) => ({value, labels: {reason}})),
    ),
    counter('process_cpu_seconds_total', 'CPU time of the process.', (user + system) / 1e6),
    gauge('process_resident_memory_bytes', 'Resident memory of the process.', process.memoryUsage.rss()),
  ]
}

function gauge(name: string, help: string, points: number | readonly Point[]): Family {
  return {name, type: 'gauge', help, points: typeof points === 'number' ? [{value: points}] : points}
}

function counter(name: string, help: string, points: number | readonly Point[]): Family {
  return {...gauge(name, help, points), type: 'counter'}
}
