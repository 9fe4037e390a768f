/**
 * The deployment that SENTINEL presents to a client, which depends on the client's port.
 *
 * The sentinel port presents the deployment that all nodes agree on. The standalone port answers SENTINEL too, for
 * nodes that have no sentinel port: there each node names itself as the master, so a client loses its sentinel together
 * with its master, and asks the next one.
 */
import {selfOf} from '../../execution/topology/view.ts'
import {addressOf, instanceOf, isDeparting, without} from '../../execution/sentinel/deployment.ts'
import type {Context} from '../../execution/context.ts'
import type {Instance} from '../../execution/sentinel/deployment.ts'
import type {Picture} from './replies.ts'

export function pictureOf(c: Context): Picture {
  return c.session.isOfSentinelPort ? agreedPicture(c) : standalonePicture(c)
}

/** The id under which the other sentinels list this one. */
export function ownId({engine, session}: Context): string {
  const own = addressOf(instanceOf(selfOf(engine), 'sentinelPort'))
  const listed = engine.sentinel.deployment.sentinels.find((sentinel) => addressOf(sentinel) === own)
  return session.isOfSentinelPort && listed ? listed.id : engine.nodeId
}

function agreedPicture({engine}: Context): Picture {
  const {isServing, announced} = engine.sentinel
  const {master, replicas, sentinels} = announced
  const self = selfOf(engine)
  return {
    master: master ?? instanceOf(self, 'standalonePort'),
    isUp: isServing && master !== null,
    replicas: isServing ? replicas : [],
    sentinels: without(sentinels, [instanceOf(self, 'sentinelPort')]),
  }
}

function standalonePicture(c: Context): Picture {
  const {engine} = c
  const own = instanceOf(selfOf(engine), 'standalonePort')
  const others = without(engine.sentinel.deployment.servers, [own])
  const successor = engine.cluster && isDeparting(engine.cluster) ? others[0] : undefined
  const isUp = successor !== undefined || engine.sentinel.isServing
  const replicas = isUp ? replicasFor(c, others.length > 0 ? others : [own]) : []
  return {master: successor ?? own, isUp, replicas, sentinels: others}
}

/**
 * A standalone port replies `master` to ROLE, so Predis and ioredis reject it as a replica. So without replica ports
 * none is listed, and clients read from the master. Lettuce is the exception: it does not ask for the role, and with
 * `ReadFrom.REPLICA` it needs a replica.
 */
function replicasFor({engine, session}: Context, standalonePorts: readonly Instance[]): readonly Instance[] {
  const {replicas} = engine.sentinel.deployment
  return replicas.length === 0 && session.libraryName.startsWith('Lettuce') ? standalonePorts : replicas
}
