/** The line that starts a node again. The cluster knows its ports, but not its data dir or its other flags. */
import {shellAddress, shellQuote} from '../../tools/text/shell-quote.ts'
import type {Address} from '../../base/address.ts'
import type {MemberState} from '../../tools/cluster/cluster-state.ts'

export function startCommand(node: Address & Partial<MemberState>, running: Address): string {
  const {host, port, log, standalonePort, sentinelPort, isVoterOnly, hasDataDir = true} = node
  const place = [host !== '127.0.0.1' && `--host ${shellQuote(host)}`, `--port ${port}`]
  const ofNode = [
    standalonePort && `--standalone-port ${standalonePort}`,
    sentinelPort && `--sentinel-port ${sentinelPort}`,
    isVoterOnly && '--voter-only',
    hasDataDir ? '--data-dir DIR' : '--memory-only',
  ]
  const words = log === undefined ? ['kv node start', ...place, ...ofNode] : ['kv log start', ...place, '--dir DIR']
  return [...words, `--join ${shellAddress(running)}`].filter(Boolean).join(' ')
}
