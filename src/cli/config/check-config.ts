/**
 * The report of `kv node start --check-config`: each value that the node would start with, and its origin. It shows no
 * password, hash or secret.
 */
import type {ChalkInstance} from 'chalk'
import {cellText} from '../output/cell-text.ts'
import {renderTable} from '../output/table.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {StartSources} from './start-sources.ts'

const HIDDEN = '(hidden)'
const NOT_SHOWN = ['check-config', 'json', 'stop-with-parent']

export interface ConfigReport {
  readonly values: readonly {readonly name: string; readonly value: string; readonly origin: string}[]
  /** Directives without an effect in kv. */
  readonly unused: readonly string[]
  readonly notes: readonly string[]
}

/**
 * Checks what only a node or a supervisor of cores can check. It takes no port and writes no file. Errors: E_CONFIG,
 * E_USAGE, E_TLS.
 */
export async function checkStart(options: NodeOptions, cores: number): Promise<void> {
  if (cores > 1) (await import('../../supervisor/cores/layout.ts')).requireFitFlags(options, cores)
  const {checkOptions} = await import('../../node/node.ts')
  checkOptions(options)
}

/** `flags`: the parsed flags of all sources. */
export function reportConfig(sources: StartSources, flags: Readonly<Record<string, unknown>>): ConfigReport {
  const {file, passwordOrigin, unused, notes} = sources
  const names = new Set([...Object.keys(flags), ...(file?.flags.keys() ?? [])])
  const ofFlags = [...names].flatMap((name) => {
    const [value, origin] = [flags[name], sources.originOf(name)]
    if (NOT_SHOWN.includes(name) || (origin === undefined && value === undefined)) return []
    return [{name, value: flagText(value), origin: origin ?? 'default'}]
  })
  const password = passwordOrigin === undefined ? [] : [{name: 'requirepass', value: HIDDEN, origin: passwordOrigin}]
  // Each line of this setting is for one class of clients.
  const keyOf = ({name, value}: ConfigReport['values'][number]): string =>
    name === 'client-output-buffer-limit' ? `${name} ${value.split(' ')[0]}` : name
  const settings = new Map(file?.settings.map((setting) => [keyOf(setting), setting])).values()
  const users = (file?.users ?? []).map(({line, origin}) => {
    const rules = Buffer.from(line, 'latin1').toString().slice('user '.length)
    return {name: 'user', value: rules.replace(/ ([#!])\S+/g, ` $1${HIDDEN}`), origin}
  })
  const values = [...ofFlags, ...password, ...settings, ...users].sort((a, b) => a.name.localeCompare(b.name, 'en'))
  return {values, unused, notes}
}

function flagText(value: unknown): string {
  if (typeof value === 'string' || typeof value === 'number') return String(value)
  return Array.isArray(value) ? value.join(' ') : value ? 'yes' : 'no'
}

export function configText({values, unused, notes}: ConfigReport, style: ChalkInstance): string {
  const rows = values.map(({name, value, origin}) => [name, cellText(value), cellText(origin)])
  const table = renderTable([{title: 'NAME'}, {title: 'VALUE'}, {title: 'FROM'}], rows, style.bold)
  const verdict = `${style.green('The configuration is valid.')} A value that the cluster stores overrides it: see kv config get.`
  return [
    table,
    ...(unused.length > 0 ? [`These directives have no effect in kv: ${unused.join(', ')}.`] : []),
    ...notes.map(cellText),
    verdict,
  ].join('\n\n')
}
