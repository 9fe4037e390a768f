/** `npm run conversations`: exits 1 if a conversation differs, and 2 if the test cannot run. */
import {existsSync} from 'node:fs'
import {join, resolve} from 'node:path'
import {parseArgs} from 'node:util'
import {REPO_ROOT} from '../../support/paths.ts'
import {ALLOWANCES} from './allowed.ts'
import {PATIENCE_MS} from './conversation.ts'
import {SCENE_NAMES} from './generator.ts'
import {CONTROL_ROUTE, KV_ROUTES, WORKS, type Situation} from './routes.ts'
import {Tester} from './tester.ts'

const ROUTES = [CONTROL_ROUTE, ...KV_ROUTES]
const ROUTE_NAMES = ROUTES.map(({name}) => name)

const HELP = `Holds random conversations with Valkey and with kv, and compares them.
Valkey is the program in VALKEY_SERVER, or else the one that "bash .ci/valkey" installs.

  --seeds 1-18,40    the conversations. Default: 1-18
  --routes a,b       ${ROUTE_NAMES.join(', ')}. Default: all
  --work a,b         planned work during each conversation: ${WORKS.join(', ')}. Default: none
  --checkout PATH    another built checkout of kv
  --skip a,b         scenes to leave out (see generator.ts)
  --forbid a,b       allowed differences to report all the same (see allowed.ts)
  --patience S       seconds to wait for a missing reply, push or close. Default: ${PATIENCE_MS / 1000}
  --transcript       print every step

A seed always gives the same steps. The step at which planned work takes effect varies from run to run.`

const FLAGS = {
  seeds: {type: 'string', default: '1-18'},
  routes: {type: 'string', default: ROUTE_NAMES.join()},
  work: {type: 'string', default: 'none'},
  checkout: {type: 'string'},
  skip: {type: 'string'},
  forbid: {type: 'string'},
  patience: {type: 'string', default: `${PATIENCE_MS / 1000}`},
  transcript: {type: 'boolean'},
  help: {type: 'boolean', short: 'h'},
} as const

function chosen<Name extends string>(flag: string, text: string | undefined, names: readonly Name[]): Name[] {
  const given = (text?.split(',') ?? []) as Name[]
  const unknown = given.find((name) => !names.includes(name))
  if (unknown !== undefined) throw new Error(`--${flag} has no "${unknown}". Choose from: ${names.join(', ')}.`)
  return given
}

function seedsOf(text: string): number[] {
  return text.split(',').flatMap((range) => {
    const [first = 0, last = first] = /^\d{1,7}(-\d{1,7})?$/.test(range) ? range.split('-').map(Number) : []
    if (first < 1 || last < first) throw new Error(`--seeds has "${range}". Write seeds from 1 on, such as 1-18,40.`)
    return Array.from({length: last - first + 1}, (_, i) => first + i)
  })
}

function row(route: string, work: string, ...numbers: (string | number)[]): string {
  return route.padEnd(15) + work.padEnd(9) + numbers.map((number) => String(number).padStart(14)).join('')
}

/** Prints each difference, and returns the row of the summary. */
async function runAll(tester: Tester, situation: Situation, seeds: number[], isVerbose = false): Promise<string> {
  const beganMs = performance.now()
  let [steps, differences] = [0, 0]
  for (const seed of seeds) {
    const {stepCount, transcript, report} = await tester.run(situation, seed)
    steps += stepCount
    if (isVerbose) console.log(`${transcript.whole().join('\n')}\n`)
    if (report === '') continue
    console.log(`${report}\n`)
    differences++
    process.exitCode = 1
  }
  const seconds = Math.round((performance.now() - beganMs) / 1000)
  return row(situation.route.name, situation.work, seeds.length, steps, differences, seconds)
}

async function main(): Promise<void> {
  const {values} = parseArgs({options: FLAGS})
  if (values.help) return console.log(HELP)
  const seeds = seedsOf(values.seeds)
  const routes = chosen('routes', values.routes, ROUTE_NAMES).map((name) => ROUTES[ROUTE_NAMES.indexOf(name)]!)
  const situations = chosen('work', values.work, WORKS)
    .flatMap((work) => routes.map((route) => ({route, work})))
    .filter(({route, work}) => route !== CONTROL_ROUTE || work === 'none')
  if (situations.length === 0) throw new Error('The route valkey has no planned work. Add "none" to --work.')
  const patienceMs = Number(values.patience) * 1000
  if (!(patienceMs > 0)) throw new Error('--patience takes a positive number of seconds.')
  const checkout = resolve(values.checkout ?? REPO_ROOT)
  if (!existsSync(join(checkout, '.oclif.manifest.json'))) throw new Error(`${checkout} is not a built checkout of kv.`)
  const tester = new Tester({
    skipped: chosen('skip', values.skip, SCENE_NAMES),
    forbidden: chosen('forbid', values.forbid, ALLOWANCES),
    patienceMs,
    ...(values.checkout !== undefined && {checkout}),
  })
  const rows = [row('route', 'work', 'conversations', 'steps', 'differences', 'seconds')]
  try {
    for (const situation of situations) rows.push(await runAll(tester, situation, seeds, values.transcript))
  } finally {
    await tester.stop()
    if (rows.length > 1) console.log(rows.join('\n'))
  }
}

// The exit hooks of test/support end the servers.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130))
await main().catch((error: Error) => {
  console.error(error.message)
  process.exitCode = 2
})
