/**
 * `npm run bench:cluster [-- part...] [--quick] [--rounds N]`: what README states of the cluster, in one run beside a cluster of
 * redis-server processes. Parts: failover, move, hot-move, replication, large-bucket, large-list.
 */
import {runParts} from '../parts.ts'
import {runFailover} from './failover.ts'
import {runHotMove} from './hot-move.ts'
import {runLargeBucket, runLargeList} from './large-bucket.ts'
import {runMove} from './move.ts'
import {runReplication} from './replication.ts'

const PARTS = {
  failover: runFailover,
  move: runMove,
  'hot-move': runHotMove,
  replication: runReplication,
  'large-bucket': runLargeBucket,
  'large-list': runLargeList,
}

await runParts('bench:cluster', PARTS)
