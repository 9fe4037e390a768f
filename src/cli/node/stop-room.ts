/** Before a node stops: do the other nodes have the memory for its copies? */
import {formatAddress, type Address} from '../../base/address.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {askLosses, MORE_ROOM} from '../cluster/room.ts'
import {counted} from '../../tools/text/units.ts'
import type {Connection} from '../../client/connection/connection.ts'

interface Stop {
  readonly address: Address
  readonly isRestart?: boolean
  readonly isForced: boolean
}

/**
 * True if some copies will find no room. Errors: E_REFUSED unless the stop is forced, if it would cost a last copy, or
 * writes.
 */
export async function checkRoomToStop(connection: Connection, stop: Stop, isLogged: boolean): Promise<boolean> {
  const {address, isRestart, isForced} = stop
  const {losses, minReplicas} = await askLosses(connection)
  // A restart copies nothing, unless writes need the replicas.
  if (losses.length === 0 || (isRestart && isLogged && minReplicas === 0)) return false
  const id = replyText(await connection.call(['CLUSTER', 'MYID'])) ?? ''
  const loss = losses.find(({nodes}) => nodes.includes(id))
  if (!loss || isForced || loss.copiesMin > minReplicas) return loss !== undefined
  const name = formatAddress(address)
  const text =
    loss.copiesMin === 0
      ? `${name} has the only copy of some buckets, and no other node has the memory for them.`
      : `The other nodes have no memory for the copies that ${name} holds of ${counted(loss.buckets, 'bucket')}, so --min-replicas would refuse writes.`
  throw new KvError('E_REFUSED', text, `${MORE_ROOM} Add --yes to stop it anyway.`)
}
