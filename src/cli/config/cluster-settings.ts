/**
 * The settings of all nodes of a running cluster, for `kv config` and `kv cluster check`.
 * core/commands/server/config/config-operator.ts is the nodes' half.
 */
import {matchesGlob} from '../../base/glob.ts'
import {nearest} from '../../base/suggest.ts'
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {formatAddress} from '../../base/address.ts'
import {mainName, type SettingReport} from '../../protocol/settings.ts'
import {nameOfFlag} from '../../settings/names.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

const ASK_TIMEOUT_MS = 2_000

export interface NodeSettings {
  readonly member: MemberState
  /** Empty if there is a problem. */
  readonly settings: readonly SettingReport[]
  /** Why the node gave no settings. */
  readonly problem?: string
}

/** One value of a setting, and the nodes that have it from the same source. */
export interface SettingRow extends Omit<SettingReport, 'isCommon'> {
  readonly nodes: readonly string[]
}

/** Asks every node that holds data, all at once. Errors: none; they are part of the answer. */
export function askSettings({members, self}: ClusterState, link: ClusterLink): Promise<NodeSettings[]> {
  const ask = async (member: MemberState): Promise<NodeSettings> => {
    const lacking = (problem: string): NodeSettings => ({member, settings: [], problem})
    if (member.isDown) return lacking('it is down')
    let connection: Connection | undefined
    try {
      const limits = {connectTimeoutMs: ASK_TIMEOUT_MS, replyTimeoutMs: ASK_TIMEOUT_MS}
      connection = await Connection.connect(member.id === self ? link.address : member, {...link.access, ...limits})
      const reply = await connection.send(['CLUSTER', 'SETTINGS'])
      if (!isError(reply)) return {member, settings: parseSettings(reply)}
      return lacking(reply.text)
    } catch (error) {
      if (error instanceof KvError) return lacking(error.message)
      throw error
    } finally {
      connection?.close()
    }
  }
  return Promise.all(members.filter(({isVoterOnly}) => !isVoterOnly).map(ask))
}

function parseSettings(reply: Reply): SettingReport[] {
  return JSON.parse(replyText(reply) ?? '[]') as SettingReport[]
}

/** Sorted by name. Nodes that agree share a row. */
export function rowsOf(nodes: readonly NodeSettings[], isWanted: (setting: SettingReport) => boolean): SettingRow[] {
  const names = new Set(nodes.flatMap(({settings}) => settings.filter(isWanted).map(({name}) => name)))
  const all = nodes.flatMap(({member, settings}) =>
    settings.filter(({name}) => names.has(name)).map((setting) => ({setting, node: formatAddress(member)})),
  )
  const groups = [...Map.groupBy(all, ({setting}) => JSON.stringify(setting)).values()]
  const rows = groups.map((group) => {
    const {isCommon: _, ...setting} = group[0]!.setting
    return {...setting, nodes: group.map(({node}) => node)}
  })
  return rows.sort((a, b) => a.name.localeCompare(b.name, 'en'))
}

/** CONFIG GET's name for what was typed, which may also be the name of a flag. */
export function settingName(typed: string): string {
  const name = typed.toLowerCase()
  return mainName(nameOfFlag(name))
}

export function matches(pattern: string, name: string): boolean {
  return matchesGlob(Buffer.from(settingName(pattern)), Buffer.from(name), true)
}

export function noSuchSetting(typed: string, nodes: readonly NodeSettings[]): KvError {
  const near = nearest(typed, nodes.find(({settings}) => settings.length > 0)?.settings.map(({name}) => name) ?? [])
  const hint = near === undefined ? "`kv config get '*'` lists all settings." : `Did you mean ${near}?`
  return new KvError('E_NOT_FOUND', `There is no setting ${JSON.stringify(typed)}.`, hint)
}

/**
 * Sets or unsets values on all nodes, or on none. Resolves with the nodes' settings afterwards. Errors: E_LEVEL,
 * E_NOT_FOUND, E_REPLY.
 */
export async function changeSettings(
  link: ClusterLink,
  verb: 'SET' | 'UNSET',
  args: readonly string[],
): Promise<NodeSettings[]> {
  const state = await link.state()
  try {
    await link.call(['CLUSTER', 'SETTINGS', verb, ...args])
  } catch (error) {
    const [, name, why] =
      /argument '(.*?)'\) - (?:can't set immutable config:? ?)?(.*)$/s.exec((error as Error).message) ?? []
    if (name === undefined) throw error
    if (why === 'there is no such setting') throw noSuchSetting(name, await askSettings(state, link))
    throw new ReplyError(`${name}: ${why || 'it is set when a node starts'}.`, 'No node was changed.')
  }
  return askSettings(state, link)
}

/** A sentence for each node that gave no settings. */
export function silentNotes(nodes: readonly NodeSettings[]): string[] {
  return nodes.flatMap(({member, problem}) =>
    problem === undefined ? [] : [`${memberName(member)} is left out: ${problem.replace(/\.$/, '')}.`],
  )
}
