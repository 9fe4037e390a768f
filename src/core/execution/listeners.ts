/**
 * The callbacks by which the engine's lower parts notify the parts above them. The order of the calls matters, so there
 * is no event bus.
 */
import {NO_DATABASE} from './command/database-indexes.ts'
import {movedError} from './admission/redirects.ts'
import type {RoleListener} from '../cluster/replication/roles.ts'
import type {CommandPort} from './context.ts'
import type {JobListener} from './waiting/parking.ts'

export function jobListener(engine: CommandPort): JobListener {
  return {
    answering({bucket, isReadOnly, isSearch, gatesItself}) {
      if (bucket >= 0) engine.gate?.touch(bucket, !isReadOnly)
      else if (!isSearch && !gatesItself) engine.gate?.touchAll(!isReadOnly)
    },
    replied: (bucket, bytes) => engine.stats.buckets.countReply(bucket, bytes),
    released: () => engine.blocking.lookAgain(),
    sendOn(session, bucket) {
      const {forwarding} = engine.databases
      if (session.database !== NO_DATABASE && forwarding) forwarding.handBack(session, null)
      else engine.host.complete(session, (out) => out.error(movedError(engine, bucket, session)))
    },
  }
}

export function roleListener(engine: CommandPort): RoleListener {
  return {
    changedOwner: (bucket) => engine.stats.buckets.reset(bucket),
    startedServing(bucket) {
      engine.keyspace.setServed(bucket, true)
      engine.search.roleChanged(bucket, true)
      engine.commits.startedServing(bucket)
    },
    stoppedServing(bucket) {
      engine.keyspace.setServed(bucket, false)
      engine.search.roleChanged(bucket, false)
      engine.effects.watches.bucketLeft(bucket)
    },
    becameForeign(bucket) {
      engine.pubsub.bucketLeft(bucket)
      engine.blocking.bucketLeft()
    },
  }
}
