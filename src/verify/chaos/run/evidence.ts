/**
 * Collects evidence after a wrong answer, before the processes are stopped: each node's value of the key, and its view
 * of the cluster.
 */
import {Connection} from '../../../client/connection/connection.ts'
import {isError, isList, replyText, type Reply} from '../../../client/protocol/reply.ts'
import {storedKey, type Ports} from '../../workload/databases.ts'
import {JSON_TYPE_NAME} from '../../../base/modules.ts'
import type {Finding} from '../../checker/history.ts'
import type {Driver, FaultRecord, Place} from '../driver.ts'

/** A node that hangs must not hold up the evidence from the others. */
const TIMEOUT_MS = 1_000
const FINDINGS_LOOKED_AT = 5
const FAULTS_KEPT = 20

export interface ViolationEvidence {
  /** Each place's value of each key. The nodes are asked directly with READONLY, so that replicas answer too. */
  readonly values: Readonly<Record<string, Readonly<Record<string, string>>>>
  readonly lastFaults: readonly FaultRecord[]
  /** The result of `Driver.describe`: each node's view of the cluster. */
  readonly cluster: unknown
}

export async function gatherEvidence(
  driver: Driver,
  findings: readonly Finding[],
  ports: Ports = {},
): Promise<ViolationEvidence> {
  const keys = [...new Set(findings.slice(0, FINDINGS_LOOKED_AT).flatMap(storedKeys))].map((key) =>
    storedKey(key, ports),
  )
  const values = await Promise.all(keys.map(async (key) => [key, await valuesOf(driver.places, key)] as const))
  return {
    values: Object.fromEntries(values),
    lastFaults: driver.faults.slice(-FAULTS_KEPT),
    cluster: await driver.describe(),
  }
}

/** A field is found under its key; a pair is two keys. */
function storedKeys({rule, key}: Finding): string[] {
  if (rule === 'pair') return [`{${key}}a`, `{${key}}b`]
  return [key.replace(/\.[^.]*$/, '')]
}

async function valuesOf(places: readonly Place[], key: string): Promise<Record<string, string>> {
  const running = places.filter(({state}) => state !== 'off' && state !== 'down')
  const pairs = await Promise.all(running.map(async (place) => [place.name, await valueAt(place, key)] as const))
  return Object.fromEntries(pairs)
}

async function valueAt({address, access}: Place, key: string): Promise<string> {
  try {
    const timeouts = {connectTimeoutMs: TIMEOUT_MS, replyTimeoutMs: TIMEOUT_MS, resp: 2} as const
    const connection = await Connection.connect(address, {...timeouts, ...access})
    try {
      await connection.send(['READONLY'])
      const type = replyText(await connection.send(['TYPE', key]))
      return textOf(await connection.send(readerOf(type, key)))
    } finally {
      connection.close()
    }
  } catch (error) {
    return `(${(error as Error).message})`
  }
}

function readerOf(type: string | undefined, key: string): readonly string[] {
  if (type === 'hash') return ['HGETALL', key]
  if (type === 'list') return ['LRANGE', key, '0', '-1']
  if (type === 'stream') return ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0']
  if (type === JSON_TYPE_NAME) return ['JSON.GET', key]
  if (type === 'set') return ['SMEMBERS', key]
  return type === 'zset' ? ['ZRANGE', key, '0', '-1', 'WITHSCORES'] : ['GET', key]
}

function textOf(reply: Reply): string {
  if (isError(reply)) return `(${reply.text})`
  if (isList(reply)) return reply.map(textOf).join(' ')
  return reply === null ? '(nothing)' : (replyText(reply) ?? '(?)')
}
