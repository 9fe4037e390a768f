/** Maps Redis' append-only settings to the logs in the nodes' data dirs. Their mode is cluster-wide. */
import {FSYNC_MODES, type FsyncMode} from '../../../../base/fsync-mode.ts'
import {proposalProblem} from '../../cluster/cluster-change.ts'
import {clientText} from '../../../cluster/events/wording.ts'
import type {Context} from '../../../execution/context.ts'
import {notOneOf, type Setting} from './setting-value.ts'

export const APPEND_ONLY: Setting = {
  scope: 'agreed',
  get: ({engine: {cluster}}) => (cluster?.journal && cluster.map.syncMode !== 'no' ? 'yes' : 'no'),
  set: (value, c) => {
    const wanted = value.toLowerCase()
    if (wanted !== 'yes' && wanted !== 'no') return "argument must be 'yes' or 'no'"
    if (APPEND_ONLY.get(c) === wanted) return null
    if (wanted === 'no') return keepJournals(c)
    if (!c.engine.cluster?.journal) return 'this node keeps nothing on disk: start it without --memory-only'
    return agree(c, 'everysec')
  },
}

export const APPEND_FSYNC: Setting = {
  scope: 'agreed',
  get: ({engine: {cluster}}) => cluster?.map.syncMode ?? 'no',
  set: (value, c) => {
    const mode = value.toLowerCase() as FsyncMode
    if (!FSYNC_MODES.includes(mode)) return notOneOf(FSYNC_MODES)
    // With appendfsync no, Redis still writes its append-only file. kv's mode `no` would delete the journals.
    if (mode === 'no') return APPEND_FSYNC.get(c) === 'always' ? agree(c, 'everysec') : null
    return APPEND_FSYNC.get(c) === mode ? null : agree(c, mode)
  },
}

/** With appendonly no, Redis still has its snapshots. kv would have nothing on disk. */
function keepJournals({engine}: Context): null {
  const text = 'appendonly stays yes, because the journal is the only copy on disk. `kv cluster fsync no` turns it off'
  engine.host.log('warn', text, 'appendonly')
  return null
}

/** Proposes the mode. It takes effect a moment later, when the map has it. */
function agree({engine: {cluster}, session}: Context, mode: FsyncMode): string | null {
  if (!cluster) return 'there is no cluster to agree on it'
  const problem = proposalProblem(cluster)
  if (problem !== null) return problem.replace(/^ERR /, '')
  cluster.propose({type: 'fsync', mode}, clientText(session))
  return null
}
