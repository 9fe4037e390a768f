/** CONFIG SET for all nodes, starting from a cluster port, where the command itself would change only one. */
import {formatAddress} from '../../../base/address.ts'
import {isError} from '../../../client/protocol/reply.ts'
import {mayHavePassword} from '../../input/secret-words.ts'
import {askEachNode} from './all-keys.ts'
import {requestOf, type Request} from './request.ts'
import type {RoutedReply} from '../../../client/routing/router.ts'
import type {Ports} from './ports.ts'

/** The user may not send CLUSTER SETTINGS, or the cluster does not store settings yet. */
const CANNOT_STORE = /^NOPERM .*'cluster\|settings'|^ERR the cluster stores settings from/

export function settingNames({texts}: Request): readonly string[] {
  return texts.filter((_, i) => i >= 2 && i % 2 === 0)
}

/** `on-stop` tells one node what its next signal means. On all nodes, `leave` would make every restart move data. */
export function isForOneNode(request: Request): boolean {
  return settingNames(request).includes('ON-STOP')
}

/**
 * Does what `kv config set` does. The cluster stores no passwords, so those are sent to each node that is up. Errors:
 * those of any request; E_PARTIAL.
 */
export async function setOnAllNodes(request: Request, ports: Ports): Promise<RoutedReply> {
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
  const ask = async (address: (typeof addresses)[number]) => (await given.sendTo(address, words)).reply
  await askEachNode('CONFIG SET', words, {addresses, ask}, hint)
  return first
}
