/** Which master the sentinels name for a cluster map, and the events between two maps. */
import {expect, it} from 'vitest'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {MASTER_BUCKET, addressOf, deploymentOf} from '../../../../src/core/execution/sentinel/deployment.ts'
import {eventsBetween} from '../../../../src/core/execution/sentinel/events.ts'
import {idOf, memberInfo} from '../cluster/cluster-support.ts'

const PORTS = {standalonePort: 6379, sentinelPort: 26_379, replicaPort: 6380}

/** Node 2 is master of database 0, and node 3 has its replica. Each number is the node whose host a member has. */
function mapOf(...hosts: readonly number[]): ClusterMap {
  const map = new ClusterMap()
  const [first, ...others] = hosts.map((host, i) => ({...memberInfo(i + 1), host: `10.0.0.${host}`, ...PORTS}))
  map.apply({type: 'genesis', clusterId: idOf(9), replicas: 1, member: first!})
  for (const member of others) map.apply({type: 'joined', member})
  map.setCopies(MASTER_BUCKET, 1, [2])
  return map
}

function eventsOf(map: ClusterMap, change: 'down' | 'leaving', n: number): string[] {
  const before = deploymentOf(map)
  map.apply({type: change, node: idOf(n), incarnation: memberInfo(n).incarnation, isLeaving: true})
  return eventsBetween(before, deploymentOf(map), 'jobs', 2).map((event) => event.join(' '))
}

it('names the master of database 0, and the others as replicas', () => {
  const {master, replicas, sentinels} = deploymentOf(mapOf(1, 2, 3))
  expect(addressOf(master!)).toBe('10.0.0.2:6379')
  expect(replicas.map(addressOf)).toEqual(['10.0.0.3:6380', '10.0.0.1:6380'])
  expect(sentinels).toHaveLength(3)
})

it.each(['down', 'leaving'] as const)('switches to the replica when the master is %s', (change) => {
  expect(eventsOf(mapOf(1, 2, 3), change, 2)).toEqual([
    '+sdown master jobs 10.0.0.2 6379',
    '+odown master jobs 10.0.0.2 6379 #quorum 2/2',
    expect.stringMatching(/^\+new-epoch \d+$/),
    '+failover-end master jobs 10.0.0.2 6379',
    '+switch-master jobs 10.0.0.2 6379 10.0.0.3 6379',
    '+slave slave 10.0.0.1:6380 10.0.0.1 6380 @ jobs 10.0.0.3 6379',
    `+sdown sentinel ${idOf(2)} 10.0.0.2 26379 @ jobs 10.0.0.3 6379`,
  ])
})

it('keeps the master when another node is lost', () => {
  expect(eventsOf(mapOf(1, 2, 3), 'down', 1)).toEqual([
    '+sdown slave 10.0.0.1:6380 10.0.0.1 6380 @ jobs 10.0.0.2 6379',
    `+sdown sentinel ${idOf(1)} 10.0.0.1 26379 @ jobs 10.0.0.2 6379`,
  ])
})

it('counts the cores of a machine as one instance', () => {
  const map = mapOf(1, 2, 2)
  expect(deploymentOf(map).sentinels).toHaveLength(2)
  expect(eventsOf(map, 'down', 2)).toEqual([])
})
