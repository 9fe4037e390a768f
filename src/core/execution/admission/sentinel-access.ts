/**
 * Controls access to the standalone port as a sentinel. Many applications have a password for the master and none for
 * sentinels, but here both are one port. With --sentinel-open, a client without the password may send the commands that
 * client libraries send to a sentinel. None of those reaches a key or an application's channel.
 */
import {NO_DATABASE} from '../command/database-indexes.ts'
import type {Context} from '../context.ts'

const HARMLESS = new Set(['hello', 'ping', 'client|setname', 'client|setinfo', 'unsubscribe', 'punsubscribe'])
/** Channels of a sentinel's events, and patterns that match only those. */
const EVENTS =
  /^(?:[+-]|\[-\+\])?(?:switch-master|(?:slave|replica)-reconf-done)$|^(?:[+-]|\[-\+\])(?:[so]down|slave|sentinel)$/

/** True if the context's command needs no password. */
export function isOpenSentinelTalk(c: Context): boolean {
  if (!c.engine.sentinel.settings.isOpen || c.session.database === NO_DATABASE) return false
  const name = c.command.fullName
  if (name !== 'subscribe' && name !== 'psubscribe') return HARMLESS.has(name)
  for (let i = 1; i < c.argc; i++) if (!EVENTS.test(c.latin1(i))) return false
  return true
}
