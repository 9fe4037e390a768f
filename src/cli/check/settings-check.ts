/**
 * Settings that differ between nodes, and stored values that override a node's own. They are notes and not problems:
 * nodes differ for a while whenever a change is rolled out, and `kv cluster check --wait` must let that go on.
 */
import {cellText} from '../output/cell-text.ts'
import {rowsOf, type NodeSettings, type SettingRow} from '../config/cluster-settings.ts'

/** A longer list of nodes is cut. */
const NAMES_MAX = 3

export function settingsNotes(nodes: readonly NodeSettings[]): string[] {
  const rows = rowsOf(nodes, ({isCommon, name}) => isCommon || name === 'appendfsync')
  return [...Map.groupBy(rows, ({name}) => name)].flatMap(([name, all]) => [
    ...difference(name, all),
    ...override(name, all),
  ])
}

function difference(name: string, rows: readonly SettingRow[]): string[] {
  const byValue = [...Map.groupBy(rows, ({value}) => value)]
  if (byValue.length < 2) return []
  const values = byValue.map(([value, same]) => `${cellText(value)} on ${nodesText(same)}`).join('; ')
  const cure =
    name === 'databases' ? 'Start them with the same --databases.' : `\`kv config set ${name} VALUE\` sets it on all.`
  return [`${name} differs between nodes: ${values}. ${cure}`]
}

function override(name: string, rows: readonly SettingRow[]): string[] {
  const overriding = rows.filter(({source, overridden}) => source === 'cluster' && overridden !== undefined)
  if (overriding.length === 0) return []
  const {value, overridden, origin} = overriding[0]!
  const alike = overriding.filter((row) => row.overridden === overridden)
  const cure = name === 'appendfsync' ? `kv cluster fsync ${overridden}` : `kv config unset ${name}`
  const own = `${cellText(overridden!)} (${cellText(origin!)}) on ${nodesText(alike)}`
  return [`The cluster stores ${name} ${cellText(value)}, which overrides ${own}. To use that value: \`${cure}\`.`]
}

function nodesText(rows: readonly SettingRow[]): string {
  const names = rows.flatMap(({nodes}) => nodes)
  const more = names.length - NAMES_MAX
  return names.slice(0, NAMES_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}
