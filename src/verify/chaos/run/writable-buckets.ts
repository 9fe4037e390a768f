/** Checks that every bucket accepts writes, by writing one key in each until it succeeds. */
import {keyBucket} from '../../../base/crc16.ts'
import {pause} from '../deadline.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {Router} from '../../../client/routing/router.ts'
import {isError} from '../../../client/protocol/reply.ts'
import {CHAOS_CONNECT_TIMEOUT_MS, CHAOS_REPLY_TIMEOUT_MS} from '../limits.ts'
import type {Driver} from '../driver.ts'

const PAUSE_MS = 20
/** All writes at once would hold up the clients, and the links between the nodes, which pass through this thread. */
const IN_FLIGHT_MAX = 512

/** The keys expire at once, because a node that has most of the buckets may have no room for all of them. */
const KEPT_MS = 50

/** One key for each bucket. */
export function bucketKeys(prefix: string): readonly string[] {
  const keys: string[] = Array.from({length: BUCKET_COUNT}, () => '')
  const bytes = Buffer.alloc(Buffer.byteLength(prefix) + 32)
  let missing = BUCKET_COUNT
  for (let i = 0; missing > 0; i++) {
    const key = `${prefix}probe:${i}`
    const bucket = keyBucket(bytes, 0, bytes.write(key))
    if (keys[bucket] !== '') continue
    keys[bucket] = key
    missing--
  }
  return keys
}

/**
 * Writes each key, and retries those that are refused. Resolves to the keys that were not written in time.
 */
export async function writeAll(
  driver: Pick<Driver, 'addresses' | 'access'>,
  keys: readonly string[],
  isLate: () => boolean,
): Promise<readonly string[]> {
  let left = keys
  let client: Router | null = null
  try {
    while (left.length > 0 && !isLate()) {
      client ??= await open(driver)
      const refused: string[] = client ? await writeOnce(client, left) : [...left]
      if (refused.length > 0) {
        // The next round fetches the routes again, over new connections.
        client?.cut()
        client = null
        await pause(PAUSE_MS)
      }
      left = refused
    }
    return left
  } finally {
    client?.cut()
  }
}

async function open(driver: Pick<Driver, 'addresses' | 'access'>): Promise<Router | null> {
  const addresses = driver.addresses()
  if (addresses.length === 0) return null
  const timeouts = {
    connectTimeoutMs: CHAOS_CONNECT_TIMEOUT_MS,
    replyTimeoutMs: CHAOS_REPLY_TIMEOUT_MS,
    resp: 2,
    ...driver.access,
  } as const
  return Router.connect(addresses, timeouts).catch(() => null)
}

async function writeOnce(client: Router, keys: readonly string[]): Promise<string[]> {
  const refused: string[] = []
  const left = keys.values()
  let hasFailed = false
  const write = async (): Promise<void> => {
    for (const key of left) {
      const reply = await client.send(['SET', key, '1', 'PX', KEPT_MS], key).catch(() => null)
      if (reply === null || isError(reply)) refused.push(key)
      // A node that hangs would cost a timeout for each further key. All writers stop, because the few that were left
      // would take minutes for the remaining keys.
      hasFailed ||= reply === null
      if (hasFailed) return
    }
  }
  await Promise.all(Array.from({length: IN_FLIGHT_MAX}, write))
  return [...refused, ...left]
}
