/** `kv node start` as a user types it, with all of its cores. */
import {withCluster} from '../../../src/cli/connection/connect.ts'
import {run, startChild, type Child, type Finished} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {isAtRest, LOOK_MS} from '../../support/cluster.ts'
import type {ClusterState} from '../../../src/tools/cluster/cluster-state.ts'
import type {NodeEvent} from '../../../src/cli/node/run.ts'

const KV = `${REPO_ROOT}/bin/kv`
export const PATIENT = {timeoutMs: 120_000, intervalMs: 100}

export type Machine = Extract<NodeEvent, {event: 'started'}> & {readonly child: Child; readonly address: string}
type Word = string | number

const running: Child[] = []

export function kv(...words: readonly Word[]): Promise<Finished> {
  return run(KV, words.map(String), PATIENT)
}

export async function startMachine(flags: readonly Word[], env: Record<string, string> = {}): Promise<Machine> {
  const child = startChild(KV, ['node', 'start', '--json', ...flags.map(String)], {env})
  running.push(child)
  await waitFor('a first event', () => child.stdout().includes('\n') || child.process.exitCode !== null, PATIENT)
  if (!child.stdout().includes('"started"')) throw new Error(child.stdout() + child.stderr())
  const started = JSON.parse(child.stdout().split('\n')[0]!) as Machine
  return {...started, child, address: `127.0.0.1:${started.port}`}
}

/** Cores share their supervisor's stderr: it has `exited` only when they are gone, too. */
export async function killMachines(): Promise<void> {
  for (const child of running) child.process.kill('SIGKILL')
  await Promise.all(running.splice(0).map(({exited}) => exited))
}

/** The first of so many free ports in a row. */
export async function freePorts(count: number): Promise<number> {
  const drawn: number[] = []
  while (drawn.at(-1)! - drawn.at(-count)! !== count - 1) drawn.push(await freePort())
  return drawn.at(-count)!
}

/** Resolves when the cluster has so many members, all up, with all copies, and nothing moves. */
export function settled({address}: Machine, count: number): Promise<ClusterState> {
  const look = async (): Promise<ClusterState | false> => {
    const state = await withCluster({node: address}, (link) => link.state())
    const {members, hasLease} = state
    const areUp = members.length === count && members.every(({isDown, masters}) => !isDown && masters > 0)
    return areUp && hasLease && isAtRest(state) && state
  }
  return waitFor(`${count} members at rest`, () => look().catch(() => false as const), {
    ...PATIENT,
    intervalMs: LOOK_MS,
  })
}
