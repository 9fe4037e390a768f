/**
 * Valkey as the reference. Its CLIENT LIST counts the bytes that it has read from and written to each client. So the
 * test knows exactly when a step is over, and needs no model of which client gets what.
 */
import {existsSync} from 'node:fs'
import {CACHED_VALKEY} from '../../support/paths.ts'
import {startRedis} from '../../support/redis.ts'
import {waitFor} from '../../support/wait.ts'
import {Operator, type ClientInfo} from './operator.ts'
import type {Client} from './client.ts'
import type {Side, Target} from './side.ts'
import type {Step} from './step.ts'

const POLL = {intervalMs: 1, timeoutMs: 60_000}

export interface Valkey extends Target {
  stop(): Promise<void>
}

export async function startValkey(): Promise<Valkey> {
  const program = process.env['VALKEY_SERVER'] || CACHED_VALKEY
  if (program.includes('/') && !existsSync(program))
    throw new Error(`${program} does not exist. Run "bash .ci/valkey", or set VALKEY_SERVER to Valkey 9.1.`)
  // A high `hz` makes short timeouts end soon. Replies that Valkey does not copy count toward an output limit too late.
  const config = {'cluster-enabled': 'no', hz: '100', 'min-string-size-avoid-copy-reply': '0'}
  const server = await startRedis({program, config})
  const operator = new Operator(server.port)
  const stop = (): Promise<void> => (operator.close(), server.stop())
  await operator.createUser()
  const [info] = (await operator.ask(['INFO', 'server'])) as [string]
  if (/^valkey_version:(9|\d\d)/m.test(info))
    return {ports: [server.port], operators: () => [operator], isValkey: true, stop}
  await stop()
  throw new Error(`${program} is not Valkey 9 or later.`)
}

/** Waits until Valkey has done all that the step causes. Returns the state of each client that is still connected. */
export async function untilAtRest(side: Side, step: Step, database: number): Promise<Map<string, ClientInfo>> {
  const look = async (): Promise<Map<string, ClientInfo> | false> => {
    const listed = new Map((await side.operator.clients()).map((info) => [info['addr'], info]))
    const states = new Map<string, ClientInfo>()
    for (const [name, client] of side.clients) {
      const info = listed.get(client.address)
      if (!isAtRest(client, info)) return false
      if (info !== undefined) states.set(name, info)
    }
    return !step.closing?.some((name) => states.has(name)) && states
  }
  await waitFor('Valkey finishes the step', look, POLL)
  const {expiring} = step
  if (expiring)
    await waitFor('keys expire on Valkey', async () => !(await side.operator.countExisting(database, expiring)), POLL)
  // Valkey broadcasts invalidations and resumes woken clients at the end of a turn, which the first look may precede.
  return waitFor('Valkey finishes the step', look, POLL)
}

function isAtRest(client: Client, info: ClientInfo | undefined): boolean {
  if (info === undefined) return client.isClosed || !client.isReading
  // The flags mean: about to be closed, or woken and not yet resumed.
  if (client.ending !== undefined || /[Acu]/.test(info['flags']!)) return false
  if (Number(info['tot-net-in']) !== client.sentBytes) return false
  if (!client.isReading) return true
  const hasReadAll = info['obl'] === '0' && info['oll'] === '0' && Number(info['tot-net-out']) === client.readBytes
  return (
    hasReadAll &&
    (client.waitsFor === undefined || client.waitsFor.blocks === 'until woken' || client.unsent.length > 0)
  )
}
