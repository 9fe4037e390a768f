/**
 * The processes that `kv cluster restart` has to replace. The list stays in a file of the user until the restart is
 * complete. It cannot be in the cluster, whose nodes may still run an older version.
 */
import {readFile, rm} from 'node:fs/promises'
import {dirname, join} from 'node:path'
import {describeErrno, makeFolder, replaceFile} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {addressOf, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {xdgFolder} from '../../disk/xdg.ts'

/** An older plan is abandoned, and must not make a later restart skip nodes. */
const PLAN_MS_MAX = 24 * 3_600_000

export type Process = Pick<MemberState, 'id' | 'incarnation' | 'host' | 'port'>

export interface RestartPlan {
  /** Unix ms. */
  readonly beganAt: number
  /** In order. Each node has one process for each of its cores. */
  readonly nodes: readonly (readonly Process[])[]
}

/** The leader comes last, so that one election is enough. */
export function planRestart({members, leader}: ClusterState): RestartPlan {
  const leads = (cores: readonly MemberState[]): number => Number(cores.some(({id}) => id === leader))
  const nodes = [...Map.groupBy(members, ({id, core}) => core?.of ?? id).values()]
    .sort((a, b) => leads(a) - leads(b))
    .map((cores) =>
      cores.map(({id, incarnation, host, port}) => ({id, incarnation, host, port})).sort((a, b) => a.port - b.port),
    )
  return {beganAt: Date.now(), nodes}
}

/** Why a restart of this cluster needs a confirmation, or null. */
export function restartRisk({members, replicas}: ClusterState): string | null {
  const holders = new Set(members.filter(({isVoterOnly}) => !isVoterOnly).map(({id, core}) => core?.of ?? id))
  const forgetful = members.filter(({hasDataDir}) => hasDataDir === false).map(addressOf)
  if (forgetful.length > 0)
    return `These nodes have no data dir: ${forgetful.join(', ')}. Each needs --join with another node's address, or it would create a second cluster.`
  return holders.size < 2 || replicas === 0
    ? 'The cluster has no replicas on other nodes, so the buckets of a node are not served while it restarts.'
    : null
}

function pathOf(clusterId: string): string {
  return join(xdgFolder('XDG_STATE_HOME', process.env), 'kv', `restart-${clusterId.replace(/\W/g, '')}.json`)
}

/** Null: no restart of this cluster is unfinished. */
export async function readPlan(clusterId: string): Promise<RestartPlan | null> {
  try {
    const plan = JSON.parse(await readFile(pathOf(clusterId), 'utf8')) as RestartPlan
    const isUsable = plan.nodes.every((cores) => typeof cores[0]!.incarnation === 'string')
    return isUsable && Date.now() - plan.beganAt < PLAN_MS_MAX ? plan : null
  } catch {
    // Without the file, some nodes restart twice. That does no harm.
    return null
  }
}

/** Errors: E_TEMP_FILE. */
export async function savePlan(clusterId: string, plan: RestartPlan): Promise<void> {
  const path = pathOf(clusterId)
  try {
    await makeFolder(dirname(path))
    await replaceFile(path, Buffer.from(JSON.stringify(plan)))
  } catch (error) {
    const text = `The progress cannot be saved in ${path}: ${describeErrno(error)}. No node was stopped.`
    throw new KvError('E_TEMP_FILE', text, 'Set XDG_STATE_HOME to a folder that you can write to.')
  }
}

export function removePlan(clusterId: string): Promise<void> {
  return rm(pathOf(clusterId), {force: true})
}
