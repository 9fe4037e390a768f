/**
 * `kv chaos` as a person runs it, on real processes: a right cluster passes, planted bugs are found, and nothing that
 * it started survives it.
 *
 * @module-tag release
 */
import {existsSync, mkdirSync, readFileSync} from 'node:fs'
import {join} from 'node:path'
import {describe, expect, test} from 'vitest'
import {processesOf} from '../../src/verify/chaos/drivers/leftovers.ts'
import {startChild, type Child} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {sleep, waitFor, within} from '../support/wait.ts'
import type {RunRecord} from '../../src/verify/chaos/run-record.ts'

/** For runs that are not about what load does. `.ci/run` has the run through the proxy. */
const LIGHT = ['--clients', '20', '--rate', '400', '--keys', '300']

/** The first of these seeds finds the bug, unless the code has changed its history. */
const SIM_HUNT = ['--seeds', '40', '--seed', '12', '--plant', 'ack-before-replica']

interface Run {
  readonly child: Child
  readonly folder: string
}

function startChaos(...flags: readonly string[]): Run {
  return startChaosIn({}, ...flags)
}

function startChaosIn(env: Readonly<Record<string, string>>, ...flags: readonly string[]): Run {
  return startChaosAt(join(tempDir('chaos').path, 'report'), env, ...flags)
}

function startChaosAt(folder: string, env: Readonly<Record<string, string>>, ...flags: readonly string[]): Run {
  const seed = flags.includes('--seed') ? [] : ['--seed', '7']
  const child = startChild(join(REPO_ROOT, 'bin/kv'), ['chaos', '--report', folder, ...seed, ...flags], {env})
  return {child, folder}
}

function recordOf({folder}: Run): RunRecord {
  return JSON.parse(readFileSync(join(folder, 'report.json'), 'utf8')) as RunRecord
}

/** A failure shows the report's incidents and faults, because the report is deleted when the test ends. */
async function expectPass(run: Run): Promise<void> {
  const exitCode = await run.child.exited
  const {incidents, faults}: Partial<RunRecord> = existsSync(join(run.folder, 'report.json')) ? recordOf(run) : {}
  expect(exitCode, run.child.stdout() + JSON.stringify({incidents, faults}, null, 1)).toBe(0)
}

test('a right cluster passes, and all that is looked at is in order', {timeout: 600_000}, async () => {
  const faults = ['kill', 'stop', 'pause', 'partition', 'move', 'log-kill']
  // A shorter run may leave out final checks.
  const run = startChaos('--seconds', '61', '--every', '8s', '--log-node', '--nodes', '3', '--faults', faults.join(','))
  await expectPass(run)
  const record = recordOf(run)
  expect(record).toMatchObject({verdict: 'pass', reasons: [], system: 'kv'})
  expect(new Set(record.faults.map(({kind}) => kind))).toEqual(new Set(faults))
  expect(record.checks.map(({result}) => result)).toEqual(record.checks.map(() => 'ok'))
  expect(record.totals.reads).toBeGreaterThan(1_000)
  expect(run.child.stdout()).toMatch(/^PASS {2}0 violations in [\d,]+ checked operations under \d+ faults?$/m)
  expect(readFileSync(join(run.folder, 'report.html'), 'utf8')).toContain('</html>')
})

test('standalone clients pass, although the wall clock jumps and nobody reads the output', async () => {
  // In every process of the run: 200 ms each 2 s.
  const source = 'const now = Date.now; Date.now = () => now() + 200 * Math.floor((now() % 1e7) / 2e3)'
  const env = {NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(source)}`}
  const faults = ['--every', '3s', '--faults', 'pause,move,partition']
  const run = startChaosIn(env, '--standalone', '--seconds', '15', '--nodes', '3', ...faults, ...LIGHT)
  run.child.process.stdout!.destroy()
  run.child.process.stderr!.destroy()
  await expectPass(run)
  const {command, checks, events} = recordOf(run)
  expect(command).toContain('--standalone')
  expect(checks).toContainEqual(
    expect.objectContaining({what: expect.stringMatching(/MOVED or CROSSSLOT/), result: 'ok'}),
  )
  // The machine's own clock may be slewed meanwhile: by 10 ms between two steps was seen.
  const steps = events.map(({text}) => Number(/^the wall clock was set forward by (\d+) ms$/.exec(text)?.[1] ?? 0))
  expect(steps.filter((ms) => Math.abs(ms - 200) < 50).length).toBeGreaterThan(5)
})

/** `npm run chaos:plants` hunts the other bugs. */
test('a planted bug is found within two minutes, with its evidence', async () => {
  const hunt = ['--plant', 'ack-before-replica', '--faults', 'partition,one-way,late,kill', '--every', '2s']
  const run = startChaos('--minutes', '2', '--nodes', '3', '--rate', '1k', '--clients', '100', ...hunt)
  expect(await run.child.exited, run.child.stdout()).toBe(8)
  const {verdict, findings, evidence} = recordOf(run)
  expect(verdict).toBe('violation')
  expect(findings[0]!.operations.length).toBeGreaterThan(1)
  expect(evidence).toMatchObject({values: expect.any(Object), lastFaults: expect.any(Array)})
  expect(run.child.stdout()).toMatch(/^Repeat: .*--seed 7.*--plant /m)
})

test('a replica that kv drops without a reason is a violation', async () => {
  const run = startChaos('--plant', 'drop-replica', '--seconds', '20', '--faults', 'none')
  expect(await run.child.exited, run.child.stdout()).toBe(8)
  expect(run.child.stdout()).toMatch(/WRONG .*the cluster map no longer has the copy on n\d/)
})

/** The token of the run's processes, as its files of pids have it. */
async function tokenOf({folder}: Run): Promise<string> {
  const path = join(folder, 'cluster/pids/n1.json')
  return waitFor('the first node is noted', () => {
    try {
      return (JSON.parse(readFileSync(path, 'utf8')) as {token: string}).token
    } catch {
      return undefined
    }
  })
}

test.each([[[]], [['--proxy']]])('an outage that the tester did not cause is a violation: %j', async (mode) => {
  const run = startChaos(...mode, '--seconds', '10', '--nodes', '1', '--replicas', '0', '--faults', 'none', ...LIGHT)
  await waitFor('clients work', () => run.child.stderr().includes('running'), {timeoutMs: 90_000})
  const {pid} = processesOf(await tokenOf(run)).find(({name}) => name === 'n1')!
  process.kill(pid, 'SIGSTOP')
  await sleep(6_000)
  process.kill(pid, 'SIGCONT')
  expect(await run.child.exited, run.child.stdout()).toBe(8)
  expect(run.child.stdout()).toMatch(/WRONG +the tester's faults explain/)
  expect(recordOf(run).incidents).toContainEqual(expect.objectContaining({isInStall: false}))
})

describe('nothing survives it', () => {
  test('when it is interrupted: it heals, reports and ends', async () => {
    const run = startChaos('--minutes', '5', '--every', '2s', '--nodes', '3', '--faults', 'kill,stop', ...LIGHT)
    const token = await tokenOf(run)
    await waitFor('faults begin', () => run.child.stderr().includes('running') || undefined, {timeoutMs: 90_000})
    run.child.process.kill('SIGINT')
    expect(await run.child.exited).toBe(130)
    expect(recordOf(run)).toMatchObject({
      verdict: 'void',
      reasons: expect.arrayContaining([expect.stringMatching(/interrupted/)]),
    })
    expect(processesOf(token)).toEqual([])
  })

  test('when it is interrupted before its cluster is up: it ends at once', async () => {
    const run = startChaos('--minutes', '5', '--nodes', '3', '--faults', 'kill')
    const token = await tokenOf(run)
    run.child.process.kill('SIGINT')
    expect(await within(run.child.exited, 30_000, 'it ends')).toBe(130)
    expect(recordOf(run).verdict).toBe('void')
    expect(processesOf(token)).toEqual([])
  })

  test('when its terminal is closed: it heals, reports and ends', async () => {
    const folder = join(tempDir('chaos').path, 'report')
    // `script` gives it a terminal of its own, of 0 columns; the process is the leader of its session.
    const flags = `--minutes 5 --every 2s --nodes 3 --faults kill,stop --seed 7 ${LIGHT.join(' ')} --report ${folder}`
    const line = `echo pid $$; exec ${join(REPO_ROOT, 'bin/kv')} chaos ${flags}`
    const child = startChild('script', ['-qec', line, '/dev/null'])
    const run = {child, folder}
    const token = await tokenOf(run)
    await waitFor('faults begin', () => / running/.test(child.stdout()), {timeoutMs: 90_000})
    const pid = Number(/pid (\d+)/.exec(child.stdout())![1])
    child.process.kill('SIGKILL')
    await waitFor('it has ended', () => !existsSync(`/proc/${pid}`), {timeoutMs: 60_000})
    expect(recordOf(run)).toMatchObject({
      verdict: 'void',
      reasons: expect.arrayContaining([expect.stringMatching(/interrupted/)]),
    })
    expect(processesOf(token)).toEqual([])
  })

  test('when it is killed', async () => {
    const run = startChaos('--minutes', '5', '--nodes', '3', '--faults', 'kill')
    const token = await tokenOf(run)
    run.child.process.kill('SIGKILL')
    await run.child.exited
    await waitFor('all are gone', () => processesOf(token).length === 0 || undefined, {timeoutMs: 20_000})
  })
})

describe('bad input is refused before anything is started:', {tags: ['ci']}, () => {
  test.each([
    [['--faults', 'kil'], /no fault "kil".*Did you mean kill/],
    [['--nodes', '2', '--faults', 'kill'], /needs at least 3 nodes, and there are 2/],
    [['--attach', '127.0.0.1:1'], /--attach needs --on-fault/],
    [['--plant', 'ack-before-replicas'], /Did you mean ack-before-replica\?/],
  ])('%s', async (flags, text) => {
    const run = startChaos(...flags)
    expect(await run.child.exited).toBe(2)
    expect(run.child.stderr()).toMatch(text)
  })
})

test('simulated clusters: seeds pass, and a planted bug comes with the command that brings it back', async () => {
  const good = startChaos('--driver', 'sim', '--seeds', '6', '--seed-seconds', '3')
  expect(await good.child.exited, good.child.stdout()).toBe(0)
  const bad = startChaos('--driver', 'sim', ...SIM_HUNT)
  expect(await bad.child.exited).toBe(8)
  const again = /^Repeat: \S+ chaos (.*)$/m.exec(bad.child.stdout())![1]!.split(' ')
  expect(again).toContain('--seeds')
  const once = startChaos(...again.filter((_, i) => again[i] !== '--report' && again[i - 1] !== '--report'))
  expect(await once.child.exited).toBe(8)
})

describe('a report that cannot be written does not take the verdict with it:', () => {
  /** Where the report is to be written there is a folder. */
  function startWithoutReport(...flags: readonly string[]): Run {
    const folder = tempDir('chaos').path
    mkdirSync(join(folder, 'report.json.part'))
    return startChaosAt(folder, {}, ...flags)
  }

  test('simulated clusters', async () => {
    const {child, folder} = startWithoutReport('--driver', 'sim', ...SIM_HUNT)
    expect(await child.exited).toBe(8)
    expect(child.stdout()).toMatch(/^VIOLATION/m)
    expect(child.stdout()).toContain(`No report: the folder ${folder} cannot be written`)
    const good = startWithoutReport('--driver', 'sim', '--seeds', '6', '--seed-seconds', '3')
    expect([await good.child.exited, good.child.stdout()]).toEqual([1, expect.stringContaining('PASS')])
  })

  test('processes', async () => {
    const run = startWithoutReport('--minutes', '5', '--nodes', '3', '--faults', 'kill')
    await tokenOf(run)
    run.child.process.kill('SIGINT')
    expect(await within(run.child.exited, 30_000, 'it ends')).toBe(130)
    expect(run.child.stdout()).toMatch(/^INCONCLUSIVE[^]*^No report: /m)
  })
})
