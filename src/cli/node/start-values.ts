/** Values of `kv node start` that need more checking than the flag parser does. */
import {isIP} from 'node:net'
import {KvError} from '../../errors.ts'
import {amountOf} from '../framework/flags.ts'
import {usableMemory} from '../../node/runtime/process-facts.ts'
import type {NodeOptions} from '../../node/options.ts'

/** A size, or a share of the memory, in bytes. Errors: E_USAGE. */
export function memoryLimit(flag: string, text: string, usableBytes = usableMemory()): number {
  const percent = /^\s*(\d+(?:\.\d+)?)\s*%\s*$/.exec(text)?.[1]
  if (percent === undefined) return amountOf('bytes', flag, text)
  if (Number(percent) > 100) throw new KvError('E_USAGE', `--${flag} ${text} is more than all memory.`)
  return Math.floor((usableBytes * Number(percent)) / 100)
}

/** Errors: E_USAGE. */
export function socketMode(text: string, flag = 'unix-socket-mode'): number {
  if (/^0?[0-7]{3}$/.test(text)) return Number.parseInt(text, 8)
  throw new KvError('E_USAGE', `--${flag} must be three octal digits, such as 660.`)
}

/** Returns the options if they fit together. Errors: E_USAGE. */
export function requireConsistent(options: NodeOptions): NodeOptions {
  requireDistinctPorts(options)
  const {bootstrapExpect: count, join = [], load} = options
  if (count === undefined) return options
  if (load !== undefined) {
    const hint = 'Start one node with --load and without --bootstrap-expect and --join. The others then join it.'
    throw new KvError(
      'E_USAGE',
      '--load does not go with --bootstrap-expect, because any of the nodes may create the cluster.',
      hint,
    )
  }
  // A host name may resolve to any number of nodes.
  if (join.length + 1 >= count || join.some(({host}) => isIP(host) === 0)) return options
  const text = `--bootstrap-expect ${count} would wait forever, because --join names only ${join.length} of the nodes.`
  throw new KvError('E_USAGE', text, 'Name all of them in --join.')
}

function requireDistinctPorts(options: NodeOptions): void {
  const ports = Object.entries({
    port: options.port,
    'standalone-port': options.standalonePort,
    'standalone-tls-port': options.standaloneTlsPort,
    'tls-port': options.tlsPort,
    'sentinel-port': options.sentinelPort,
    'replica-port': options.replicaPort,
    'peer-port': options.peerPort,
  })
  for (const [flag, port] of ports) {
    const [first] = ports.find(([, other]) => other === port)!
    if (port && first !== flag)
      throw new KvError('E_USAGE', `--${first} and --${flag} are both ${port}.`, 'Give each its own port.')
  }
}
