/**
 * Sends the standalone and Sentinel clients of a stopping node elsewhere. Their protocol has no redirection, so the
 * node closes each connection at a moment when that fails no request.
 *
 * redis-py, go-redis and phpredis check a pooled connection before they use it, and open another if the server has
 * closed it. So a connection in use is closed together with a reply (`Connection.endWithReply`), and an idle one after
 * it has been silent for a while.
 *
 * A blocked client is not idle. Workers block for a second or two at a time, so the node waits for that reply too.
 *
 * `kv proxy` continues on another node, so its connections end at once, unless that would make a WATCH fail.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {NO_DATABASE} from '../../core/execution/command/database-indexes.ts'
import type {Connection} from './connection.ts'
import type {ClientServer} from './server.ts'

const POLL_MS = 5
/** A connection that was silent for this long is unlikely to send a request just as it is closed. */
const SILENT_MS = 500
/** After this time the remaining connections end as soon as their replies are sent. */
const DISMISS_MS_MAX = 2_500

/** Resolves when all standalone and Sentinel connections are closing. Their requests are still served until then. */
export async function dismissStandalone(server: ClientServer, isForced: () => boolean): Promise<void> {
  const {engine, ports, connections, forwarding} = server
  const remaining = (): Connection[] =>
    server.dismissible.filter(({session, isEnding}) => session.database !== NO_DATABASE && !isEnding)
  const waitWhile = async (goesOn: () => boolean): Promise<void> => {
    const deadline = performance.now() + DISMISS_MS_MAX
    while (!isForced() && goesOn() && performance.now() < deadline) await sleep(POLL_MS)
  }
  // Update Sentinel first, so that it names the new master before a disconnected client asks for it.
  engine.sentinel.tick()
  await waitWhile(() => forwarding.switchPause.isOn && server.dismissible.length > 0)
  ports.closeStandalone()
  server.proxyTunnels.takesClients = false
  let areLoginsHanded = false
  engine.handedLogins.sendLast(() => (areLoginsHanded = true))
  await waitWhile(() => !areLoginsHanded)
  for (const connection of remaining()) connection.endWithReply()
  await waitWhile(() => {
    for (const connection of remaining()) if (mayEnd(connection)) connection.end()
    return remaining().length > 0
  })
  for (const connection of remaining()) connection.end()
  for (const connection of connections.values()) if (connection.session.isOfSentinelPort) connection.end()
  // The peers must hear of the moving subscribers before this node disconnects from them.
  engine.relay?.flush()
}

function mayEnd({isBusy, isWaiting, router, session}: Connection): boolean {
  if (isBusy) return false
  if (session.proxyToken !== null && session.watched.size === 0 && !session.watchesElsewhere) return true
  return !isWaiting && !router?.isWaiting && Date.now() - session.activeAt >= SILENT_MS
}
