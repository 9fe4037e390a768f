/**
 * SENTINEL FAILOVER: database 0 moves to another machine, as with `kv buckets move`, and all sentinels then name that
 * one. No write is lost.
 */
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {planMove} from '../../cluster/planner/manual-moves.ts'
import {MASTER_BUCKET} from '../../execution/sentinel/deployment.ts'
import {OK} from '../../execution/waiting/waits.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Context} from '../../execution/context.ts'
import type {Answer} from '../../execution/waiting/waits.ts'

const AGREEMENT_TIMEOUT_MS = 5_000
const ERR_NOT_AGREED = 'NOQUORUM the cluster has not agreed on the failover in time; it may still happen'

/** The node must be in contact with a majority. */
export function failover(c: Context): void {
  const {engine} = c
  const cluster = engine.cluster!
  const {map} = cluster
  if (map.target[MASTER_BUCKET] !== NO_NODE) return c.fail('INPROG Failover already in progress')
  const [, ...others] = engine.sentinel.deployment.servers
  const successor = others.find(({id}) => planMove(map, [MASTER_BUCKET], id).error === null)
  if (!successor) return c.fail('NOGOODSLAVE No suitable replica to promote')
  const deadline = cluster.now + AGREEMENT_TIMEOUT_MS
  const look = (): Answer | null => {
    if (isAgreed(cluster, successor.id)) return OK
    if (cluster.now > deadline) return (out) => out.error(ERR_NOT_AGREED)
    propose(cluster, successor.id)
    return null
  }
  propose(cluster, successor.id)
  c.answerWhen({look})
}

function isAgreed({map}: Cluster, node: string): boolean {
  const index = map.member(node)?.index
  return map.target[MASTER_BUCKET] === index || map.master[MASTER_BUCKET] === index
}

/** The pin keeps the database from following its remaining clients back. */
function propose(cluster: Cluster, node: string): void {
  const {map} = cluster
  cluster.propose({type: 'pin', node, buckets: formatBuckets([MASTER_BUCKET])})
  for (const entry of planMove(map, [MASTER_BUCKET], node).entries) cluster.propose(entry)
}
