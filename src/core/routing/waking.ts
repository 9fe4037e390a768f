/**
 * Tells which requests can wake or notify another client. In the spread database those keep their connection's order.
 */
import {WAKING_COMMANDS} from '../../protocol/spread-rules.ts'
import {reportsWrites} from '../storage/changes/events.ts'
import {mayWrite, type Command} from '../execution/command/command.ts'
import type {CommandPort} from '../execution/context.ts'
import type {Session} from '../execution/session/session.ts'

type Engine = Pick<CommandPort, 'blocking' | 'effects' | 'relay' | 'pubsub'>

/** True if keyspace notifications of writes are on, and a client on some node subscribes to them. */
export function notifiesOfWrites({effects: {events}, relay}: Engine): boolean {
  return events.mask !== 0 && reportsWrites(events.databaseSetting) && relay !== null && relay.roster.hearsWrites
}

export function mayWake(engine: Engine, command: Command): boolean {
  return WAKING_COMMANDS.has(command.fullName) || (notifiesOfWrites(engine) && mayWrite(command))
}

/** Rises with each message that this node publishes, except for notifications that no client subscribes to. */
export function messageCount(engine: Engine): number {
  const {publishedCount, eventCount} = engine.pubsub
  return notifiesOfWrites(engine) ? publishedCount : publishedCount - eventCount
}

/** After a request. `before`: `messageCount` before it. A request that `goesOn` in steps publishes when it ends. */
export function mayHavePublished(engine: Engine, session: Session, before: number, goesOn: boolean): boolean {
  return messageCount(engine) !== before || (goesOn && !engine.blocking.has(session))
}
