/**
 * The order of the core's folders and files, which `npm run layers` enforces. Each list begins with the lowest row. A
 * part may import only itself and the rows before its own, so the parts of one row do not know each other.
 */
const ORDERS = {
  'src/core/': ['storage/', 'cluster/', 'execution/', 'background.ts commands/ routing/', 'engine.ts'],
  'src/core/cluster/': [
    'boundary.ts clients.ts consensus/ map/ tuning.ts',
    'cluster-host.ts events/ planner/',
    'peer/',
    'replication/',
    'catalog/ cut-off.ts log-duty.ts reclaim/ stale-copies.ts',
    'bucket-roles.ts engine-port.ts',
    'inject-bugs.ts memory/ recovery/',
    'inbox.ts membership/',
    'cluster.ts',
    'survivor.ts',
  ],
  'src/core/execution/': [
    'command/ script-threads.ts',
    'acl/',
    'session/',
    'host.ts',
    'stats/ waiting/',
    'database/ faults/ undo/',
    'backup/ look-ahead.ts pubsub/ tracking/',
    'search/ sentinel/',
    'ports.ts',
    'script/ sizes/ topology/',
    'context.ts',
    'admission/ handlers.ts',
    'cluster-wide/ listeners.ts running/',
    'commit/ script-runner/',
  ],
  'src/core/routing/': [
    'branch-protocol.ts plain.ts stream-protocol.ts waking.ts',
    'host.ts',
    'outgoing/ proxy-notes.ts read-from-now.ts tunnel-pool.ts',
    'batch-target.ts sender/',
    'spread/split.ts',
    'crossing/',
    'spread/',
    'entry/',
    'master/',
    'batch-receiver.ts own-requests.ts',
    'dispatcher.ts',
  ],
}

function rulesOf([folder, rows]) {
  const anyOf = (parts) => `^${folder}(${parts.join('|').replaceAll(' ', '|').replaceAll('.', '\\.')})`
  const rule = (name, from, allowed) => ({name, severity: 'error', from, to: {path: `^${folder}`, pathNot: allowed}})
  const inOrder = rows.map((row, i) =>
    rule(`${folder} ${row} may import only lower rows`, {path: anyOf([row])}, anyOf([...rows.slice(0, i), '$1'])),
  )
  return [...inOrder, rule(`each part of ${folder} needs a row in .ci/core-order.cjs`, {}, anyOf(rows))]
}

module.exports = {forbidden: Object.entries(ORDERS).flatMap(rulesOf)}
