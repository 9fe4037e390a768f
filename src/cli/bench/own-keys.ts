/** Keeps a run from harming the data that the server already has: its keys must fit, and are deleted afterwards. */
import {randomBytes} from 'node:crypto'
import {formatAddress, type Address} from '../../base/address.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, isList, replyText} from '../../client/protocol/reply.ts'
import {bucketOf} from '../../client/routing/key-bucket.ts'
import {KvError} from '../../errors.ts'
import {formatBytes} from '../../tools/text/units.ts'
import {loadsFor, OPERATIONS, type Share} from './mix.ts'
import {keyName, type KeySpace} from './requests.ts'
import type {Router} from '../../client/routing/router.ts'
import type {SlotMap} from '../../client/routing/slot-map.ts'

/** About what a key or element takes besides its value. */
const ELEMENT_BYTES = 64
const FEW_KEYS_MAX = 10_000
const PREFIXES_TRIED_MAX = 100
const SCAN_COUNT = 5_000
/** A scan misses the keys of a bucket that moves meanwhile, so it is repeated until it finds none. */
const SCANS_MAX = 5

interface RunSize {
  readonly mix: readonly Share[]
  readonly space: KeySpace
  readonly valueBytes: number
  readonly requests: number
  readonly isLoading: boolean
}

/** A prefix that no other key has. */
export function temporaryPrefix(): string {
  return `kv-bench:${randomBytes(4).toString('hex')}:`
}

/** With very few keys, a random prefix may leave a master without any. Returns another prefix then, if one does not. */
export function prefixForAllMasters(map: SlotMap, {mix, space}: RunSize): string {
  const reachesAll = (prefix: string): boolean =>
    mix.every(({name}) => {
      const owners = new Set<number>()
      for (let element = 0; element < space.size && owners.size < map.masters.length; element++)
        owners.add(map.ownerIndexOf(bucketOf(keyName({...space, prefix}, name, element))))
      return owners.size === map.masters.length
    })
  if (space.size > FEW_KEYS_MAX) return space.prefix
  return [space.prefix, ...Array.from({length: PREFIXES_TRIED_MAX}, temporaryPrefix)].find(reachesAll) ?? space.prefix
}

/** About the memory that one copy of the run's keys takes. */
export function bytesOfRun({mix, space, valueBytes, requests, isLoading}: RunSize): number {
  const loaded = isLoading ? loadsFor(mix) : []
  const writes = mix.map(({name}) => name).filter((name) => !('loadedBy' in OPERATIONS[name]) && !loaded.includes(name))
  const elements = loaded.length * space.size + Math.min(requests, writes.length * space.size)
  return elements * (valueBytes + ELEMENT_BYTES)
}

/**
 * At its memory limit a server evicts the application's keys, or refuses its writes. Errors: E_REFUSED if the run would
 * take a master there.
 */
export async function requireRoom(client: Router, plan: RunSize): Promise<void> {
  const {masters} = client.map
  // In a cluster, a node also holds about as many replicas.
  const needed = (bytesOfRun(plan) * Math.min(2, masters.length)) / masters.length
  for (const master of needed > 0 ? masters : []) {
    const info = replyText((await client.sendTo(master, ['INFO', 'memory'])).reply) ?? ''
    const field = (name: string): number => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)?.[1] ?? 0)
    const free = Math.max(0, field('maxmemory') - field('used_memory'))
    if (field('maxmemory') === 0 || needed <= free) continue
    throw new KvError(
      'E_REFUSED',
      `The run needs about ${formatBytes(needed)} on ${formatAddress(master)}, which has ${formatBytes(free)} free. It would evict other keys or block their writes.`,
      'Use fewer --keys or a smaller --value-size, or add --fill.',
    )
  }
}

/** `prefix` has no glob characters. Errors: those of any request. */
export async function deleteKeys(client: Router, prefix: string): Promise<void> {
  for (let scans = 0, found = 1; found > 0 && scans < SCANS_MAX; scans++) {
    await client.refresh()
    const counts = await Promise.all(client.map.masters.map((master) => deleteAt(client, master, prefix)))
    found = client.map.masters.length > 1 ? Math.max(...counts) : 0
  }
}

async function deleteAt(client: Router, master: Address, prefix: string): Promise<number> {
  const connection = await client.connectionTo(master)
  let found = 0
  let cursor = '0'
  do {
    const page = await connection.call(['SCAN', cursor, 'MATCH', `${prefix}*`, 'COUNT', SCAN_COUNT])
    const [next, names] = isList(page) ? page : []
    const keys = names !== undefined && isList(names) ? names.filter((name) => Buffer.isBuffer(name)) : []
    const refusal = (await Promise.all(keys.map((key) => client.send(['UNLINK', key], key)))).find(isError)
    if (refusal) throw new ReplyError(refusal.text)
    found += keys.length
    cursor = replyText(next) ?? '0'
  } while (cursor !== '0')
  return found
}
