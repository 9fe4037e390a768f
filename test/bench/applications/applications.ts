/** What unchanged applications notice of kills: through `kv proxy`, and on Valkey with Sentinel. */
import {hasProgram} from '../../support/programs.ts'
import {UsageError, type PartOptions} from '../options.ts'
import {kvProgram, requirePeer} from '../programs.ts'
import {figure, loadLine, machineLine, markdownTable} from '../report.ts'
import {underKills, type Outcome} from './kills.ts'
import {deployKv} from './kv-deployment.ts'
import {RECIPES} from './recipes.ts'
import {deploySentinel, DOWN_AFTER_MS} from './sentinel-deployment.ts'

const TITLES = ['application', 'on', 'kills of its master', 'calls', 'failed', 'lost', 'doubled', 'longest call']

export async function runApplications({kills = 20, only, peers}: PartOptions): Promise<void> {
  const recipes = RECIPES.filter(({name}) => only.test(name))
  if (recipes.length === 0) throw new UsageError(`--only matches none of ${RECIPES.map(({name}) => name).join('; ')}.`)
  const missing = [...new Set(recipes.flatMap(({needs}) => needs))].filter((name) => !hasProgram(name))
  if (missing.length > 0) throw new UsageError(`Install these first: ${missing.join(', ')}.`)
  const valkey = peers.includes('Valkey') ? [requirePeer('Valkey')] : []
  console.log(machineLine([kvProgram(), ...valkey]))

  const progress = (system: string) => (number: number) => console.error(`${system}: kill ${number} of ${kills}`)
  const systems = new Map([['kv proxy', await underKills(await deployKv(), recipes, kills, progress('kv'))]])
  const able = recipes.filter(({lacksSentinel}) => !lacksSentinel)
  for (const {name, path} of valkey) {
    const outcomes = able.length > 0 ? await underKills(await deploySentinel(path), able, kills, progress(name)) : []
    systems.set(`${name} with Sentinel`, outcomes)
  }

  const rows = recipes.flatMap(({name}) =>
    [...systems].map(([system, outcomes]) => [name, system, ...cellsOf(outcomes.find((one) => one.name === name))]),
  )
  const sentinel = valkey.length > 0 ? ` Sentinel has down-after-milliseconds ${DOWN_AFTER_MS}.` : ''
  console.log(`\nKills of a random one of three servers: ${kills}.${sentinel}  (${loadLine()})\n`)
  console.log(`${markdownTable(TITLES, rows)}\n`)
  for (const [system, outcomes] of systems)
    for (const outcome of outcomes)
      for (const note of notesOf(outcome)) console.log(`${outcome.name} on ${system}: ${note}`)
}

function cellsOf(outcome: Outcome | undefined): string[] {
  if (!outcome) return ['no Sentinel support', '', '', '', '', '']
  const {masterKills, calls, errors, lost, doubled, longestMs} = outcome
  return [...[masterKills, calls, errors.length, lost, doubled].map(figure), `${figure(longestMs / 1000)} s`]
}

function notesOf({errors, stuck}: Outcome): string[] {
  const kinds = Map.groupBy(errors, (text) => text.replace(/\d{4,}/g, 'N').slice(0, 160))
  const notes = [...kinds].map(([text, all]) => `${all.length} x ${text}`)
  return stuck > 0
    ? [...notes, `the worker stopped working, and ran ${figure(stuck)} jobs only after a restart`]
    : notes
}
