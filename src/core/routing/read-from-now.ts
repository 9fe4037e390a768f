/** XREAD with `$` would skip entries if its sender repeated it. So the sender gets it back with concrete ids. */
import {ReplyWriter} from '../../resp/reply-writer.ts'
import {untagged} from '../execution/command/tagging.ts'
import {writeRequest} from './stream-protocol.ts'
import type {Request} from '../../resp/request.ts'
import type {Command} from '../execution/command/command.ts'
import type {Session} from '../execution/session/session.ts'
import type {ForwardingEngine} from './host.ts'

const DOLLAR = 36

export function readsFromNow(command: Command, request: Request): boolean {
  if (command.fullName !== 'xread') return false
  const {argc, buf, off, len} = request
  for (let i = Math.max(1, command.lastKeyOf(request) + 1); i < argc; i++)
    if (len[i] === 1 && buf[off[i]!] === DOLLAR) return true
  return false
}

/** If the session is blocked in an XREAD with `$`, unblocks it and returns the request with ids. Otherwise null. */
export function unblockAndRephrase({blocking}: ForwardingEngine, session: Session, request: Request): Buffer | null {
  const blocked = blocking.of(session)
  if (!blocked || !readsFromNow(blocked.command, request)) return null
  const out = new ReplyWriter()
  writeRequest(out, untagged(blocked))
  blocking.forget(session)
  return out.take()
}
