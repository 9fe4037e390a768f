/**
 * Nodes use the client port to ask each other for the cluster's members and map, and for the progress of reading a log.
 * They log in as `default` with their own password, which keeps out a node whose password is wrong. That may fail once
 * the cluster defines `default`. They then log in as NODE_USER, which may ask only those questions.
 */
import {passwordHash} from '../../../base/native/password-hash.ts'
import type {Context} from '../context.ts'

/** Checks a login as NODE_USER. Returns true if the session now counts as another node's. */
export function authenticateNode({engine: {users}, session}: Context, proof: Buffer): boolean {
  const isRight = users.nodeProof !== null && passwordHash(proof) === passwordHash(users.nodeProof)
  session.isNode =
    users.storedDefault !== undefined && (isRight || (session.hasNodeCertificate && users.trustsCertificates))
  return session.isNode
}

export function isNodeTalk(c: Context): boolean {
  const name = c.command.fullName
  if (!c.session.isNode || c.argc !== 2) return false
  return name === 'cluster|peers' || name === 'cluster|state' || (name === 'info' && c.is(1, 'PERSISTENCE'))
}
