/** How `kv config` shows settings. */
import type {ChalkInstance} from 'chalk'
import {renderTable} from '../output/table.ts'
import {cellText} from '../output/cell-text.ts'
import {silentNotes, type NodeSettings, type SettingRow} from './cluster-settings.ts'

export interface SettingsView {
  readonly text: string
  readonly notes: readonly string[]
  readonly document: object
}

export function settingsView(
  rows: readonly SettingRow[],
  nodes: readonly NodeSettings[],
  style: ChalkInstance,
): SettingsView {
  const cells = rows.map((row) => {
    const where = row.nodes.length === nodes.length ? 'all' : row.nodes.join(' ')
    return [row.name, cellText(row.value), where, cellText(sourceText(row))]
  })
  const columns = ['NAME', 'VALUE', 'NODES', 'FROM'].map((title) => ({title}))
  const notes = silentNotes(nodes)
  return {text: renderTable(columns, cells, style.bold), notes, document: {settings: rows, notes}}
}

function sourceText({source, origin, overridden}: SettingRow): string {
  if (source === 'default' || source === 'start') return origin ?? 'default'
  const from = source === 'cluster' ? 'the cluster' : 'CONFIG SET on the node'
  return overridden === undefined ? from : `${from}; overrides ${cellText(overridden)} from ${origin}`
}
