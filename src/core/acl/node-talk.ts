/**
 * Nodes ask each other on the client port who is in the cluster and how far a log is read. They do that as `default`, with their own password, so that a
 * node with a wrong one does not get in. Once `default` is the cluster's to define, that may lead nowhere: then they are NODE_USER, which can ask only that.
 */
import {passwordHash} from '../../base/password-hash.ts'
import type {Context} from '../command/context.ts'

/** True if the session is that of a node from now on. */
export function authenticateNode({engine: {users}, session}: Context, proof: Buffer): boolean {
  const isRight = users.nodeProof !== null && passwordHash(proof) === passwordHash(users.nodeProof)
  session.isNode = users.storedDefault !== undefined && (isRight || session.hasNodeCertificate)
  return session.isNode
}

export function isNodeTalk(c: Context): boolean {
  const name = c.command.fullName
  return c.session.isNode && (name === 'cluster|peers' || (name === 'info' && c.argc === 2 && c.is(1, 'PERSISTENCE')))
}
