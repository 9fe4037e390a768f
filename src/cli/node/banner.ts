/** The banner that is shown when a node is ready: its address, its storage, and what to type next. */
import type {ChalkInstance} from 'chalk'
import {formatAddress, type Address} from '../../base/address.ts'
import {KV_VERSION} from '../../constants.ts'
import {announced} from '../../node/listen.ts'
import type {NodeOptions, RunningNode} from '../../node/options.ts'
import {shortId} from '../../tools/cluster/cluster-state.ts'
import {selfCommand, shellAddress, shellQuote} from '../../tools/text/shell-quote.ts'
import {formatBytes, formatCount} from '../../tools/text/units.ts'

/** Several lines, with a blank one before and after. */
export function nodeBanner(node: RunningNode, options: NodeOptions, style: ChalkInstance): string {
  const {address} = node
  const {tls} = options
  // With TLS only, clients must use the name in the node's certificate.
  const named = tls?.isOnly ? announced(options.announce ?? options.host, address.port) : reachable(address)
  const local = shellAddress(named) + (tls?.isOnly ? ` --ca ${shellQuote(tls.ca)}` : '')
  const self = selfCommand()
  const facts: [string, string][] = [
    node.cores
      ? ['cores', `${node.cores.length}, on ports ${node.cores.map(({port}) => port).join(', ')}`]
      : ['node id', shortId(node.nodeId)],
    ['data dir', dataText(node, options)],
    ...saveFileFact(options),
    ['memory', memoryText(options)],
    ...standaloneFact(node, options),
    ...sentinelFact(node, options),
    ...tlsFact(node, options),
    ...adminFact(node, options),
  ]
  const lines = facts.map(([name, value]) => `  ${style.dim(name.padEnd(9))} ${value}`)
  return [
    '',
    `  ${style.bold(`kv ${KV_VERSION}`)} is ready on ${style.green.bold(formatAddress(address))}`,
    '',
    ...lines,
    '',
    `  ${style.dim('try')}       ${self} exec -n ${local} SET greeting hello`,
    `  ${style.dim('stop')}      Ctrl-C (twice: without a handover or savefile), or ${self} node stop ${local}`,
    '',
  ].join('\n')
}

function standaloneFact({standalone}: RunningNode, {tls, unixSocket}: NodeOptions): [string, string][] {
  const url = standalone && `redis${tls ? 's' : ''}://${formatAddress(reachable(standalone))}/0`
  const urls = [url ?? [], unixSocket === undefined ? [] : `unix://${unixSocket}`].flat()
  return urls.length > 0 ? [['databases', urls.join(', ')]] : []
}

function sentinelFact({address, sentinelPort: port}: RunningNode, {sentinelNames}: NodeOptions): [string, string][] {
  if (port === undefined) return []
  return [['sentinel', `${formatAddress(reachable({...address, port}))}, master ${sentinelNames?.[0] ?? 'mymaster'}`]]
}

function tlsFact({tlsPort}: RunningNode, {tls}: NodeOptions): [string, string][] {
  if (!tls) return []
  const ports = tlsPort === undefined ? 'on every port' : `on ${tlsPort} and every other port`
  return [['TLS', `${ports}; plain text is ${tls.isOnly ? 'refused' : 'accepted too, until --tls-only'}`]]
}

/** The URL of the metrics, if the node has an admin port. */
function adminFact({admin}: RunningNode, {tls}: NodeOptions): [string, string][] {
  return admin ? [['admin', `http${tls ? 's' : ''}://${formatAddress(reachable(admin))}/metrics`]] : []
}

/** An address that can be typed on this machine: listening everywhere is not a place to connect to. */
function reachable(address: Address): Address {
  if (address.host === '0.0.0.0') return {host: '127.0.0.1', port: address.port}
  return address.host === '::' ? {host: '::1', port: address.port} : address
}

function dataText({keysLoaded, cores}: RunningNode, {dataDir}: NodeOptions): string {
  const keys = keysLoaded === 1 ? '1 key loaded' : `${formatCount(keysLoaded)} keys loaded`
  const loaded = cores && keysLoaded > 0 ? `${keys}, copies included` : keys
  return dataDir === undefined ? `none: the keys are only in memory (${loaded})` : `${dataDir} (${loaded})`
}

function saveFileFact({saveFile}: NodeOptions): [string, string][] {
  return saveFile === undefined ? [] : [['savefile', saveFile]]
}

function memoryText(options: NodeOptions): string {
  if (options.maxMemoryBytes === 0) return 'no limit'
  return `at most ${formatBytes(options.maxMemoryBytes)}, ${options.maxMemoryPolicy}`
}

/** The banner of a data-log node. */
export function logBanner(node: RunningNode, options: NodeOptions, style: ChalkInstance): string {
  const {dir, ack} = options.dataLog!
  const self = selfCommand()
  return [
    '',
    `  ${style.bold(`kv ${KV_VERSION}`)} logs all changes of its cluster to ${style.green.bold(dir)}`,
    '',
    `  ${style.dim('node id')}   ${shortId(node.nodeId)}`,
    `  ${style.dim('address')}   ${formatAddress(node.address)}`,
    `  ${style.dim('ack')}       ${ack}`,
    ...adminFact(node, options).map(([name, value]) => `  ${style.dim(name.padEnd(9))} ${value}`),
    '',
    `  ${style.dim('watch')}     ${self} log tail ${shellQuote(dir)} -f`,
    `  ${style.dim('stop')}      Ctrl-C`,
    '',
  ].join('\n')
}
