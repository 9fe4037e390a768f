/** Parses CLUSTER NODES from a Redis or Valkey cluster. */
import {parseBuckets} from '../../base/bucket-ranges.ts'
import type {Address} from '../../base/address.ts'

/** A slot in an unfinished migration: the node is importing it, or migrating it away. */
export interface OpenSlot {
  readonly slot: number
  readonly isImporting: boolean
  /** The id of the other node. */
  readonly other: string
}

export interface NodeLine extends Address {
  readonly id: string
  readonly busPort: number
  readonly flags: readonly string[]
  /** The id of the node's master, or '' if it is a master. */
  readonly masterId: string
  readonly epoch: number
  readonly isConnected: boolean
  readonly slots: readonly number[]
  /** A node lists only its own open slots. */
  readonly open: readonly OpenSlot[]
}

const LINE = /^([0-9a-f]{40}) ([\w.:%-]*):(\d+)(?:@(\d+))?\S* (\S+) (\S+) \d+ \d+ (\d+) (\w+)(.*)$/

/**
 * Skips lines that describe no node. A node that has met no other does not know its own host, and gets
 * `askedHost`.
 */
export function parseNodes(text: string, askedHost = ''): NodeLine[] {
  return text.split('\n').flatMap((line) => {
    const [, id, host, port, busPort = 0, flags, masterId, epoch, link, rest] = LINE.exec(line.trim()) ?? []
    if (id === undefined) return []
    const open = [...rest!.matchAll(/\[(\d+)-([<>])-([0-9a-f]{40})\]/g)]
    return {
      ...{id, host: host || (flags!.includes('myself') ? askedHost : ''), port: Number(port), busPort: Number(busPort)},
      flags: flags!.split(','),
      masterId: masterId === '-' ? '' : masterId!,
      epoch: Number(epoch),
      isConnected: link === 'connected',
      slots: rest!.split(' ').flatMap((range) => (/^\d/.test(range) ? (parseBuckets(range) ?? []) : [])),
      open: open.map(([, slot, way, other]) => ({slot: Number(slot), isImporting: way === '<', other: other!})),
    }
  })
}
