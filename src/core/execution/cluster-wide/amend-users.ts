/**
 * Makes a change of users that no client waits for. The change takes effect on this node at once, and the node proposes
 * it until the cluster has agreed.
 */
import {LEVEL_OLDEST} from '../../../base/feature-level.ts'
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {nodeContext} from './whole-cluster.ts'
import {newToken} from './catalog-change.ts'
import {usersEntry} from './change-users.ts'
import type {CommandPort} from '../context.ts'
import type {Amendment} from '../acl/users.ts'

export function amendUsers(engine: CommandPort, amendment: Amendment, onAgreed: () => void): void {
  let proposedAt = Number.NEGATIVE_INFINITY
  engine.users.amend(amendment)
  engine.waits.add(null, {
    look() {
      const {cluster} = engine
      if (!cluster?.isAdmitted) return null
      const {catalog} = cluster.map
      const wanted = amendment(catalog.users)
      if (wanted === catalog.users) {
        engine.users.amend(null)
        onAgreed()
        return () => undefined
      }
      if (cluster.now - proposedAt < PROPOSAL_RETRY_MS || cluster.map.level < LEVEL_OLDEST) return null
      proposedAt = cluster.now
      cluster.propose(usersEntry(catalog, wanted, newToken(nodeContext(engine))), "the node's users file")
      return null
    },
  })
}
