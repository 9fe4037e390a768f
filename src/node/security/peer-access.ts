/**
 * Without a secret, whoever reaches the peer port can join and copy the data. That includes other users of the machine,
 * whom the password of a single server is meant to keep out. A joining node first logs in on the cluster port to ask
 * for the peers. So a node that is alone and needs a password keeps its peer port shut until then.
 */
import {isAlone} from '../lifecycle/until-serving.ts'
import type {Address} from '../../base/address.ts'
import type {Engine} from '../../core/engine.ts'

/** `others` are the nodes that this one knew of at its start. */
export function isPeerPortShut({users, cluster}: Engine, secret: string | null, others: readonly Address[]): boolean {
  if (secret !== null || users.isOpen || cluster?.expectsJoin) return false
  return cluster?.isAdmitted ? isAlone(cluster) : others.length === 0
}
