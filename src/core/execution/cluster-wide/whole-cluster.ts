/**
 * Commands about the server. On the cluster port they concern one node; on the standalone port they also ask the other
 * nodes (peer/calls.ts).
 */
import {Session} from '../session/session.ts'
import {Context} from '../context.ts'
import {okUnless} from '../waiting/waits.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {Procedure} from '../../cluster/peer/calls.ts'
import type {CommandPort} from '../context.ts'
import type {Answer} from '../waiting/waits.ts'

/** A procedure that other nodes may call. procedures.ts lists them all. */
export type NodeProcedure<Argument, Result> = Procedure<Context, Argument, Result>

/** Defines a procedure that returns its result synchronously. */
export function procedure<Argument, Result>(
  name: string,
  run: (c: Context, argument: Argument) => Result,
): NodeProcedure<Argument, Result> {
  return {name, run: (c, argument, answer) => answer(run(c, argument))}
}

/** Creates a context for work that no client of this node asked for. The context has no request and no reply writer. */
export function nodeContext(engine: CommandPort): Context {
  const c = new Context(engine, engine.effects)
  c.now = engine.now
  c.session = new Session(0, 'node', '', engine.now, true)
  c.session.database = 0
  return c
}

/** The other nodes that this client's command covers. */
export function peersOf({database, engine}: Context): Member[] {
  return database === null ? [] : engine.calls.peers
}

/** False in a transaction or script, which needs each reply at once. */
export function mayWait({session}: Context): boolean {
  return !session.inTransaction && !session.isReplaying
}

/**
 * Calls these peers, and then answers the client with `reply`. If the command cannot wait, the peers are still called,
 * but `reply` runs at once without their results. `reply` must not use the context, which serves other commands by
 * then.
 */
export function askPeers<Argument, Result>(
  c: Context,
  peers: readonly Member[],
  called: NodeProcedure<Argument, Result>,
  argument: Argument,
  reply: (results: readonly Result[]) => Answer,
): void {
  const {engine} = c
  if (peers.length === 0 || !mayWait(c)) {
    if (peers.length > 0) engine.calls.call(peers, called, argument)
    return reply([])(c.out)
  }
  const answer = c.defer()
  engine.calls.call(peers, called, argument, ({results, error}) => {
    let write = (out: ReplyWriter): void => out.error(error!)
    const fault = error === null ? engine.faults.guard(called.name, () => (write = reply(results))) : null
    if (error !== null) engine.stats.countError(error)
    answer(fault === null ? write : okUnless(fault.cause))
  })
}

/**
 * Runs a procedure that answers at once, here and on the other nodes that the command covers. `reply` gets this node's
 * result first.
 */
export function onAllNodes<Argument, Result>(
  c: Context,
  called: NodeProcedure<Argument, Result>,
  argument: Argument,
  reply: (out: ReplyWriter, results: readonly Result[]) => void = (out) => out.ok(),
): void {
  const own: Result[] = []
  called.run(c, argument, (result) => own.push(result))
  askPeers(c, peersOf(c), called, argument, (others) => (out) => reply(out, [...own, ...others]))
}
