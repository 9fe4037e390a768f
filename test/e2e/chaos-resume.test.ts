/**
 * A run of `kv chaos` in several sittings.
 *
 * @module-tag release
 */
import {createHash} from 'node:crypto'
import {appendFileSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {beforeAll, expect, test} from 'vitest'
import {findLeftovers} from '../../src/verify/chaos/drivers/leftovers.ts'
import {startChild, type Child} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import type {RunRecord} from '../../src/verify/chaos/run-record.ts'
import type {SavedRun} from '../../src/verify/chaos/sittings/saved-run.ts'

const LOAD = ['--nodes', '3', '--log-node', '--clients', '20', '--rate', '400', '--keys', '300']
const RUN = ['--seconds', '20', '--every', '3s', '--faults', 'kill,power', '--seed', '7', ...LOAD]
let paused: string

function chaos(...flags: string[]): Child {
  return startChild(join(REPO_ROOT, 'bin/kv'), ['chaos', ...flags])
}

function recordIn(folder: string): RunRecord {
  return JSON.parse(readFileSync(join(folder, 'report.json'), 'utf8')) as RunRecord
}

function copyOfPaused(): string {
  const folder = join(tempDir('chaos').path, 'report')
  cpSync(paused, folder, {recursive: true})
  return folder
}

/** With a checksum that fits. */
function editSaved(folder: string, change: (saved: SavedRun) => Partial<SavedRun>): void {
  const path = join(folder, 'saved/run.json')
  const saved = JSON.parse(readFileSync(path, 'utf8').split('\n')[1]!) as SavedRun
  const body = JSON.stringify({...saved, ...change(saved)})
  writeFileSync(path, `${createHash('sha256').update(body).digest('hex')}\n${body}`)
}

async function resumeUntilRunning(folder: string): Promise<Child> {
  const child = chaos('--resume', folder)
  await waitFor('the clients work', () => child.stderr().includes(' running'), {timeoutMs: 90_000})
  return child
}

beforeAll(async () => {
  paused = join(tempDir('chaos').path, 'report')
  const child = chaos(...RUN, '--report', paused, '--pause-after', '5s')
  expect(await child.exited, child.stdout()).toBe(3)
  expect(child.stdout()).toMatch(/^PAUSED: no verdict yet/m)
  expect(child.stdout()).toContain(`chaos --resume ${paused}`)
}, 300_000)

test('sittings that end by time, by a kill and by Ctrl-C give one verdict, without the killed one', async () => {
  const folder = copyOfPaused()
  const killed = await resumeUntilRunning(folder)
  killed.process.kill('SIGKILL')
  await waitFor('its nodes end', () => findLeftovers(join(folder, 'cluster')).length === 0)

  const interrupted = await resumeUntilRunning(folder)
  interrupted.process.kill('SIGINT')
  expect(await interrupted.exited, interrupted.stdout()).toBe(130)
  const before = recordIn(folder)
  expect(before).toMatchObject({
    verdict: 'void',
    reasons: [expect.stringMatching(/^the run is paused after .* of 20 s$/)],
  })

  const last = chaos('--resume', folder, '--nodes', '3')
  expect(await last.exited, last.stdout()).toBe(0)
  const {verdict, sittings, totals, checks, samples, usage} = recordIn(folder)
  expect(verdict).toBe('pass')
  expect(sittings).toHaveLength(3)
  expect(sittings!.reduce((sum, {workedMs}) => sum + workedMs, 0)).toBeGreaterThanOrEqual(20_000)
  expect(totals.ok).toBeGreaterThan(before.totals.ok)
  expect(samples.map(({atMs}) => atMs)).toEqual(samples.map(({atMs}) => atMs).sort((a, b) => a - b))
  expect(checks.filter(({what}) => what.includes('earlier sittings')).map(({result}) => result)).toEqual(
    Array(4).fill('ok'),
  )
  expect(usage!.some(({name, memoryMb, diskMb, files}) => name === 'n1' && memoryMb * diskMb * files > 0)).toBe(true)
  expect(readdirSync(folder).sort()).toEqual(['report.html', 'report.json'])
}, 600_000)

test('a key that has changed between two sittings is a violation, and the run cannot be continued again', async () => {
  const folder = copyOfPaused()
  editSaved(folder, ({content: [first, ...rest]}) => ({content: [[first![0], 'another value'], ...rest]}))
  const child = chaos('--resume', folder)
  expect(await child.exited, child.stdout()).toBe(8)
  expect(recordIn(folder).reasons).toEqual([expect.stringContaining('the keys of earlier sittings are unchanged')])
  expect(existsSync(join(folder, 'saved'))).toBe(false)
})

const inSaved = (folder: string, name: string): string => join(folder, 'saved', name)

test.each<[string, (folder: string) => void, string[], RegExp]>([
  ['nothing is saved', (folder) => rmSync(inSaved(folder, ''), {recursive: true}), [], /has no paused run/],
  ['run.json is gone', (folder) => rmSync(inSaved(folder, 'run.json')), [], /damaged: run.json cannot be read/],
  ['run.json is edited', (folder) => appendFileSync(inSaved(folder, 'run.json'), ' '), [], /match its checksum/],
  ['a data dir is gone', (folder) => rmSync(inSaved(folder, 'cluster/n2'), {recursive: true}), [], /n2.* is missing/],
  ['a file has changed', (folder) => appendFileSync(inSaved(folder, 'cluster/n1.log'), 'x'), [], /n1.log has changed/],
  ['another version', (folder) => editSaved(folder, () => ({kvVersion: '0.7.9'})), [], /tests kv 0\.7\.9/],
  ['a shorter time', () => undefined, ['--seconds', '5'], /not started with this --seconds/],
  ['an injected bug', () => undefined, ['--plant', 'keep-seat'], /not started with this --plant/],
])('it refuses to continue: %s', async (_, damage, flags, message) => {
  const folder = copyOfPaused()
  damage(folder)
  const child = chaos('--resume', folder, ...flags)
  expect(await child.exited).not.toBe(0)
  expect(child.stderr()).toMatch(message)
  expect(recordIn(folder)).toEqual(recordIn(paused))
})

test('a new run does not delete a paused one unasked', async () => {
  const folder = copyOfPaused()
  const child = chaos('--report', folder)
  expect(await child.exited).toBe(6)
  expect(child.stderr()).toContain('has a paused run')
  expect(existsSync(inSaved(folder, 'run.json'))).toBe(true)
})
