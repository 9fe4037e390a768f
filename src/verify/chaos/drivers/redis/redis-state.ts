/** The state of a Redis Cluster, merged from each node's report on itself. */
import {parseNodes, type NodeLine} from '../../../../cli/cluster/redis-nodes.ts'
import {BUCKET_COUNT} from '../../../../constants.ts'
import type {RedisPlace} from './redis-place.ts'

/** One node's view of the cluster. */
export interface RedisView {
  readonly place: RedisPlace
  readonly self: NodeLine
  readonly nodes: readonly NodeLine[]
  /** `cluster_state:ok`, and all slots served. */
  readonly isOk: boolean
  /** True for a replica whose link to its master is up. */
  readonly isLinkUp: boolean
}

/** Returns the views of the places that answer. */
export async function viewsOf(places: readonly RedisPlace[]): Promise<RedisView[]> {
  const views = await Promise.all(places.map((place) => viewOf(place).catch(() => null)))
  return views.filter((view) => view !== null)
}

async function viewOf(place: RedisPlace): Promise<RedisView | null> {
  const nodes = parseNodes(await place.ask('CLUSTER', 'NODES'))
  const self = nodes.find(({flags}) => flags.includes('myself'))
  const info = await place.ask('CLUSTER', 'INFO')
  const replication = await place.ask('INFO', 'replication')
  const isOk = info.includes('cluster_state:ok') && info.includes(`cluster_slots_ok:${BUCKET_COUNT}`)
  return self ? {place, self, nodes, isOk, isLinkUp: replication.includes('master_link_status:up')} : null
}

/** Returns each master that has slots, with its copies: itself, and the replicas that report their link as up. */
export function copiesOf(views: readonly RedisView[]): {readonly master: RedisView; readonly copies: string[]}[] {
  const masters = views.filter(({self}) => self.masterId === '' && self.slots.length > 0)
  return masters.map((master) => {
    const replicas = views.filter(({self, isLinkUp}) => self.masterId === master.self.id && isLinkUp)
    return {master, copies: [master, ...replicas].map(({place}) => place.name)}
  })
}

/** Returns the cluster's health problems, one sentence each. */
export function redisAilments(places: readonly RedisPlace[], views: readonly RedisView[], replicas: number): string[] {
  const ailments = places.filter(({state}) => state !== 'up').map(({name, state}) => `${name} is ${state}.`)
  for (const {name, state} of places) {
    if (state === 'up' && !views.some(({place}) => place.name === name)) ailments.push(`${name} does not answer.`)
  }
  for (const {place, self, nodes, isOk, isLinkUp} of views) {
    if (!isOk) ailments.push(`${place.name} says that the cluster is down.`)
    if (self.masterId !== '' && !isLinkUp) ailments.push(`${place.name} is not in sync with its master.`)
    if (nodes.length !== places.length) ailments.push(`${place.name} knows ${nodes.length} nodes.`)
    const failed = nodes.filter(({flags}) => flags.some((flag) => flag.startsWith('fail') || flag === 'handshake'))
    if (failed.length > 0) ailments.push(`${place.name} sees ${failed.length} nodes as failing or in handshake.`)
  }
  const all = copiesOf(views)
  const slots = all.reduce((sum, {master}) => sum + master.self.slots.length, 0)
  if (slots !== BUCKET_COUNT) ailments.push(`The masters have ${slots} slots.`)
  const poor = all.filter(({copies}) => copies.length < Math.min(2, replicas + 1))
  if (poor.length > 0) ailments.push(`${poor.length} masters have no replica.`)
  return ailments
}
