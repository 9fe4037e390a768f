/**
 * CONFIG SET for all nodes. A standalone port does that by itself, but on a cluster port the command changes only one.
 *
 * `on-stop` stays on one node: it tells that node what its next signal means, and `leave` on all nodes would make every
 * restart move data. In a Redis cluster every setting does, because many of them differ from node to node there.
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import {isError} from '../../../client/protocol/reply.ts'
import {mayHavePassword} from '../../input/secret-words.ts'
import {askEachNode} from './all-keys.ts'
import {requestOf, type Request} from './request.ts'
import type {RoutedReply} from '../../../client/routing/router.ts'
import type {Ports} from './ports.ts'

/** The user may not send CLUSTER SETTINGS, or the cluster does not store settings yet. */
const CANNOT_STORE = /^NOPERM .*'cluster\|settings'|^ERR the cluster stores settings from/

/** Errors: those of any request; E_PARTIAL; E_USAGE for `on-stop` through a proxy. */
export async function configSet(request: Request, ports: Ports, note: (text: string) => void): Promise<RoutedReply> {
  const {given} = ports
  const names = settingNames(request)
  const isOneNode = given.isKv ? names.includes('ON-STOP') : !given.isStandalone
  const answer = await (isOneNode
    ? ports.sendToHomeNode(request)
    : given.isStandalone
      ? given.send(request)
      : setOnAllNodes(request, ports))
  if (isError(answer.reply)) return answer
  if (isOneNode && (names.length > 1 || !given.isKv))
    note(`CONFIG SET has changed only the node ${formatAddress(answer.from)}.`)
  // As in redis-cli, the user who changes the password stays logged in.
  const at = names.indexOf('REQUIREPASS')
  if (at >= 0 && !isOneNode && ports.access.user === undefined)
    ports.logIn({user: undefined, password: request.words[3 + 2 * at]!.toString() || undefined})
  return answer
}

function settingNames({texts}: Request): readonly string[] {
  return texts.filter((_, i) => i >= 2 && i % 2 === 0)
}

/**
 * Does what `kv config set` does. The cluster stores no passwords, so those are sent to each node that is up. Errors:
 * those of any request; E_PARTIAL.
 */
async function setOnAllNodes(request: Request, ports: Ports): Promise<RoutedReply> {
  const {given} = ports
  const {words} = request
  if (words.length < 4 || words.length % 2 !== 0) return given.send(request)
  if (!mayHavePassword(settingNames(request).join(' '))) {
    const answer = await given.send(requestOf(['CLUSTER', 'SETTINGS', 'SET', ...words.slice(2)]))
    if (!isError(answer.reply) || !CANNOT_STORE.test(answer.reply.text)) return answer
  }
  await ports.readLayout()
  const addresses = ports.addresses('cluster').slice(1)
  const first = await given.send(request)
  if (isError(first.reply) || addresses.length === 0) return first
  const hint = `${formatAddress(first.from)} has the new value. See \`kv config get\`.`
  const ask = async (address: Address) => (await given.sendTo(address, words)).reply
  await askEachNode('CONFIG SET', words, {addresses, ask}, hint)
  return first
}
