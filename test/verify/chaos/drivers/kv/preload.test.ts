/**
 * What the tester does to the world of a process from inside: its clock stands still, its disk is full, its power goes,
 * and it is over when it is to be.
 *
 * @module-tag release
 */
import {mkdirSync, readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {Prng} from '../../../../../src/base/prng.ts'
import {PreloadControl} from '../../../../../src/verify/chaos/drivers/kv/preload-control.ts'
import {makeFolder} from '../../../../node/folder.ts'
import {connectTo, nodeChild} from '../../../../node/live-node.ts'
import {startChild} from '../../../../support/child.ts'
import {tempDir} from '../../../../support/temp.ts'
import {sleep, waitFor} from '../../../../support/wait.ts'

const SLEPT_MS = 700

/** What it says again and again: both of its clocks, and what became of a write. */
interface Said {
  readonly now: number
  readonly wallMs: number
  readonly wrote: string
  /** ... of both kinds that do not wait, and whether there is room. */
  readonly wroteNow: string
  readonly hasRoom: boolean
}

const SCRIPT = `
  import {writeSync, writevSync} from 'node:fs'
  import {open, statfs} from 'node:fs/promises'
  const file = await open(process.env.FILE, 'a')
  const attempt = (write) => {
    try {
      return write() === 1 ? 'ok' : 'short'
    } catch ({code}) {
      return code
    }
  }
  for (;;) {
    const wrote = await file.appendFile('x').then(() => 'ok', ({code}) => code)
    const {bavail} = await statfs('.')
    const wroteNow = [attempt(() => writeSync(file.fd, 'x')), attempt(() => writevSync(file.fd, [Buffer.from('x')]))].join()
    console.log(JSON.stringify({now: performance.now(), wallMs: Date.now(), wrote, wroteNow, hasRoom: bavail > 0}))
    await new Promise((resolve) => setTimeout(resolve, 10))
  }`

test('a process sleeps with its clock, its disk is full for a while, and the next one knows nothing of it', async () => {
  const {path} = tempDir('preload')
  const control = new PreloadControl(join(path, 'n1'))
  const start = (): {readonly pid: number; said(): Said[]} => {
    const {args, env} = control.forProcess()
    const child = startChild(process.execPath, [...args, '--input-type=module', '-e', SCRIPT], {
      env: {...env, FILE: join(path, 'file')},
    })
    onTestFinished(() => void child.process.kill('SIGKILL'))
    const said = (): Said[] =>
      child
        .stdout()
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line) as Said)
    return {pid: child.pid, said}
  }
  const aheadMs = ({now, wallMs}: Said): number => wallMs - now

  const {pid, said} = start()
  await waitFor('it writes', () => said().length > 2)
  const before = said().at(-1)!
  expect(before).toMatchObject({wrote: 'ok', wroteNow: 'ok,ok', hasRoom: true})
  process.kill(pid, 'SIGSTOP')
  await sleep(SLEPT_MS)
  control.slept(SLEPT_MS)
  const {length} = said()
  process.kill(pid, 'SIGCONT')
  await waitFor('it goes on', () => said().length > length + 2)
  const after = said().at(-1)!
  expect(aheadMs(after) - aheadMs(before)).toBeGreaterThan(SLEPT_MS - 20)
  expect(aheadMs(after) - aheadMs(before)).toBeLessThan(SLEPT_MS + 20)
  expect(after.now).toBeGreaterThan(before.now)

  control.isDiskFull = true
  await waitFor('nothing fits any more', () => said().at(-1)!.wrote === 'ENOSPC')
  await waitFor('in no way', () => said().at(-1)!.wroteNow === 'ENOSPC,ENOSPC' && !said().at(-1)!.hasRoom)
  control.isDiskFull = false
  await waitFor('there is room again', () => said().at(-1)!.wroteNow === 'ok,ok')

  control.isDiskFull = true
  const next = start()
  await waitFor('the next one writes', () => next.said().length > 2)
  expect(next.said().map(({wrote}) => wrote)).not.toContain('ENOSPC')
})

test(
  'a node alone whose disk is full refuses writes, reads on, and takes writes again',
  {timeout: 60_000},
  async () => {
    const control = new PreloadControl(join(tempDir('full').path, 'n1'))
    const node = await nodeChild({dataDir: makeFolder(), fsync: 'always'}, control.forProcess())
    const client = await connectTo(node.port)
    expect(await client.call('SET', 'a', '1')).toBe('+OK\r\n')
    control.isDiskFull = true
    const other = await connectTo(node.port)
    // The one that meets the full disk may wait for it.
    other.write('*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1\r\n2\r\n')
    const isRefused = async (): Promise<boolean> =>
      (await client.call('DEL', 'c')).startsWith('-MISCONF Errors writing')
    await waitFor('writes are refused', isRefused)
    expect(await client.call('GET', 'a')).toBe('$1\r\n1\r\n')
    control.isDiskFull = false
    await waitFor('it writes again', async () => (await client.call('SET', 'c', '3')) === '+OK\r\n')
  },
)

/** It says how much it has synced. */
const SYNCER = `
  import {open} from 'node:fs/promises'
  const file = await open(process.env.FILE, 'a')
  for (let i = 1; ; i++) {
    await file.appendFile('x'.repeat(100 * (i % 9)))
    if (i % 3 !== 0) continue
    const {size} = await file.stat()
    await (i % 2 === 0 ? file.sync() : file.datasync())
    console.log(size)
  }`

test('a process that loses its power has what it had synced when it told of it, in each of its lives', async () => {
  const {path} = tempDir('power')
  const [dataDir, file] = [join(path, 'data'), join(path, 'data', 'file')]
  mkdirSync(dataDir)
  const control = new PreloadControl(join(path, 'n1'))
  const random = new Prng(1)
  let before = 0
  for (let life = 0; life < 8; life++) {
    const {args, env} = control.forProcess()
    const child = startChild(process.execPath, [...args, '--input-type=module', '-e', SYNCER], {
      env: {...env, FILE: file},
    })
    const lines = (): string[] => child.stdout().split('\n')
    await waitFor('it has synced', () => lines().length > 5)
    child.process.kill('SIGKILL')
    await child.exited
    // One life in two ends alone: what it had not synced is there for the next one, and can still be lost.
    if (life % 2 === 0) continue
    const synced = Number(lines().at(-2))
    control.losePower(dataDir, random)
    const found = readFileSync(file)
    expect(found.length).toBeGreaterThanOrEqual(synced)
    expect(found.subarray(before, synced).includes(0)).toBe(false)
    before = found.length
  }
})
