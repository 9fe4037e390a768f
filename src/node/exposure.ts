/** Who can reach this node beyond its machine, and what keeps them from its data, and whether that is on a disk. It serves all the same; whoever runs it is told. */
import {isLoopback} from './find-peers.ts'
import type {NodeLog} from './log.ts'
import type {NodeOptions} from './options.ts'

/** Other machines reach what listens there; no host is every address. */
export function isBeyond(host: string): boolean {
  return !isLoopback(host)
}

export function noteServing(
  log: NodeLog,
  {host, password = '', secret, dataDir, dataLog, isVoterOnly, core}: NodeOptions,
  facts: {readonly nodeId: string; readonly port: number; readonly keys: number},
): void {
  const {nodeId, port, keys} = facts
  log.info({nodeId, host, port, keys}, 'serving')
  const keepsData = core?.keepsData ?? dataDir !== undefined
  if (!keepsData && !dataLog && !isVoterOnly)
    log.info({}, 'this node keeps nothing on disk: with --data-dir DIR it comes back from a crash with its data')
  if (!isBeyond(host)) return
  if (password === '')
    log.warn(
      {host, port},
      'no password: whoever reaches this port can read and change all data. Start every node with --password-file FILE',
    )
  if (secret === undefined)
    log.warn(
      {host},
      'no secret: whoever reaches the port for peers can join, and gets copies of the data. Start every node with --secret-file FILE',
    )
}
