/** Describes a connection in one line, for CLIENT LIST, CLIENT INFO and ACL LOG. */
import type {Context} from '../context.ts'
import type {Session} from '../session/session.ts'

function flagsOf(session: Session, isBlocked: boolean): string {
  let flags = ''
  if (session.isMonitor) flags += 'O'
  if (session.subscriptions !== null) flags += 'P'
  if (session.inTransaction) flags += 'x'
  if (isBlocked) flags += 'b'
  if (session.tracking !== null) flags += 't'
  if (session.tracking?.isBroken) flags += 'R'
  if (session.tracking?.options.isBroadcast) flags += 'B'
  if (session.isDirty) flags += 'd'
  if (session.closesAfterReply) flags += 'c'
  if (session.isLocal) flags += 'U'
  if (session.isReadonly) flags += 'r'
  if (session.isNoEvict) flags += 'e'
  if (session.isNoTouch) flags += 'T'
  return flags === '' ? 'N' : flags
}

/** Lists exactly the fields of Redis 7.2, in their order, because go-redis rejects a line with any other field. */
export function describeClient({engine, now}: Context, session: Session): string {
  const isBlocked = engine.blocking.has(session) || engine.databases.forwarding?.isBlocked(session) === true
  const seconds = (from: number): number => Math.max(0, Math.floor((now - from) / 1000))
  const multi = session.inTransaction ? session.queue.length : -1
  const [sub, psub, ssub] = session.subscriptions?.names.map((names) => names.size) ?? [0, 0, 0]
  return (
    `id=${session.clientId} addr=${session.address} laddr=${session.localAddress} fd=${session.id} name=${session.name} ` +
    `age=${seconds(session.createdAt)} idle=${seconds(session.activeAt)} flags=${flagsOf(session, isBlocked)} db=${Math.max(0, session.database)} ` +
    `sub=${sub} psub=${psub} ssub=${ssub} ` +
    `multi=${multi} qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=${session.queuedBytes} rbs=0 rbp=0 obl=0 oll=0 omem=${session.owedBytes} tot-mem=${session.owedBytes + session.queuedBytes} ` +
    `events=r cmd=${session.lastCommand} user=${(session.user ?? engine.users.default).name} redir=${redirectOf(session)} resp=${session.proto} lib-name=${session.libraryName} lib-ver=${session.libraryVersion}`
  )
}

/**
 * The id of the session that gets this session's invalidations. 0 if it gets them itself, and -1 if tracking is off.
 */
export function redirectOf({tracking: state}: Session): number {
  return state === null ? -1 : (state.options.redirect?.id ?? 0)
}
