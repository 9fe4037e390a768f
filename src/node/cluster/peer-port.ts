/**
 * Opens the port for other nodes: the requested one, or the cluster port + 10,000, or any free port if that is in use.
 * Peers are told which.
 */
import {PEER_PORT_OFFSET} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'
import type {ClusterDriver} from './cluster-driver.ts'

const PORT_MAX = 65_535

/** Resolves with the bound port. Errors: E_PORT_IN_USE, E_ADDRESS. */
export async function listenForPeers(
  driver: ClusterDriver,
  options: NodeOptions,
  port: number,
  log: NodeLog,
): Promise<number> {
  const usual = port + PEER_PORT_OFFSET
  const isUsual = options.peerPort === undefined && options.port !== 0 && usual <= PORT_MAX
  try {
    return await driver.listen(options.peerPort ?? (isUsual ? usual : 0))
  } catch (error) {
    if (!isUsual || !(error instanceof KvError) || error.code !== 'E_PORT_IN_USE') throw error
    const any = await driver.listen(0)
    const cure = 'if a firewall lets only the usual one through, free that one or choose with --peer-port'
    log.warn({usual, peerPort: any}, `the usual port for other nodes is in use, another was taken: ${cure}`)
    return any
  }
}
