/**
 * Decides which requests can wake or notify another client. In the spread database those requests keep their
 * connection's order.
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

/**
 * A counter of the messages that this node has published. It leaves out keyspace notifications while no client
 * subscribes to them.
 */
export function messageCount(engine: Engine): number {
  const {publishedCount, eventCount} = engine.pubsub
  return notifiesOfWrites(engine) ? publishedCount : publishedCount - eventCount
}

/**
 * Call this after a request, with the `messageCount` from before it. A request that `goesOn` in steps counts as having
 * published, because it may publish when it ends.
 */
export function mayHavePublished(engine: Engine, session: Session, before: number, goesOn: boolean): boolean {
  return messageCount(engine) !== before || (goesOn && !engine.blocking.has(session))
}
