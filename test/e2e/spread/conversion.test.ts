/**
 * `kv database` on processes: an ordinary database with keys becomes the spread one.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {ERR_SPREADING} from '../../../src/protocol/spread-rules.ts'
import {startKv} from '../../cli/kv-command.ts'
import {ProxyProcess, masterOf} from '../../proxy/proxy-process.ts'
import {waitFor} from '../../support/wait.ts'
import {Counting, Trial} from './support.ts'

const LONG = {timeout: 300_000}
const TYPES = [
  'HSET h f v',
  'HPEXPIRE h 3600000 FIELDS 1 f',
  'XADD s 1-1 f v',
  'XGROUP CREATE s g 0',
  'SET t 1 EX 3600',
]

/** Starts the command, and kills it in the middle of this phase. */
async function interrupt(trial: Trial, phase: string, ...flags: string[]): Promise<void> {
  const child = startKv(['database', 'spread', '0', '--yes', ...flags, ...trial.nodeFlag])
  onTestFinished(() => void child.process.kill('SIGKILL'))
  const isUnderWay = (): Promise<boolean> =>
    trial.cluster.linked(async (link) => {
      const keys = Number(
        /"keys":(\d+)/.exec(((await link.call(['DBCOUNT', '0-16383', '0'])) as string | Buffer).toString())?.[1],
      )
      return (await link.state()).spread?.phase === phase && keys > 100
    })
  await waitFor(`the phase ${phase}`, isUnderWay, {timeoutMs: 60_000, intervalMs: 20})
  child.process.kill('SIGKILL')
  await child.exited
}

test('clients of a small database see only a pause, also behind the proxy', {...LONG, tags: ['ci']}, async () => {
  const trial = await Trial.start()
  await trial.fill(500)
  await trial.send(...TYPES, 'SELECT 1', 'SET other 1')
  const proxy = await ProxyProcess.start(trial.cluster.nodes.map(({standalonePort}) => standalonePort))
  onTestFinished(() => proxy.stop())
  const counting = new Counting(proxy.port)
  const seen = JSON.parse(await trial.succeed('database', 'check', 0, '--for', '1s', '--json')) as {
    findings: {effect: string}[]
  }
  expect(seen.findings.map(({effect}) => effect).join()).toMatch(/^(reordered,)+slower,slower$/)
  expect(await trial.succeed('database', 'spread', 0, '--yes')).toContain(
    'Database 0 is spread over all nodes, with 605 keys',
  )
  const {rounds} = counting
  await waitFor('the client goes on', () => counting.rounds > rounds + 3)
  await counting.stop()
  await trial.expectFilled(500)
  expect(Number(await trial.send('TTL t'))).toBeGreaterThan(3_000)
  expect(Number(await trial.send('HTTL h FIELDS 1 f'))).toBeGreaterThan(3_000)
  expect(await trial.send('XREADGROUP GROUP g c STREAMS s >')).toEqual([['s', [['1-1', ['f', 'v']]]]])
  expect(await trial.succeed('exec', 'GET', 't')).toContain('1')
  expect(await trial.succeed('database', 'list')).toMatch(/db0 +spread +605 +[\d.]+ KB .* all 3\ndb1 +ordinary +1 /)
  expect((await trial.run('database', 'spread', 1)).stderr).toContain('a cluster can have only one')
})

test('a database that cannot be spread is refused, and nothing changes', LONG, async () => {
  const trial = await Trial.start({}, 2)
  const refusal = async (...words: string[]): Promise<string> => {
    const {exit, stderr} = await trial.run('database', 'spread', ...words)
    expect(exit).not.toBe(0)
    return stderr.replace(/\s+/g, ' ')
  }
  await trial.send('MSET {3}x 1 twin 1')
  expect(await refusal('0', '--yes')).toContain(`"{3}x" begins like kv's own stored names`)
  expect((await trial.run('database', 'check', 0, '--for', '100ms')).stdout).toContain('a stored key that begins with')
  await trial.send('DEL {3}x')
  await trial.succeed('exec', '--cluster-keys', 'SET', 'twin', 2)
  expect(await refusal('0', '--yes')).toContain('"twin" is also the name of a key of the cluster port')
  await trial.succeed('exec', '--cluster-keys', 'DEL', 'twin')
  expect(await refusal('0')).toContain('--yes')
  expect(await refusal('16')).toContain('There is no database 16')
  expect(await refusal('0', '--abort')).toContain('not being spread')
  expect(await trial.send('MSETNX a 1 b 2')).toBe('1')
})

test('a run that was killed is given up, or goes on after the death of the old master', LONG, async () => {
  const trial = await Trial.start()
  await trial.fill(40_000)
  await interrupt(trial, 'copying')
  expect(await trial.send('GET key:1')).toMatch(/^1 /)
  await expect(trial.send('SET key:1 x')).rejects.toThrow(ERR_SPREADING)
  expect((await trial.run('cluster', 'check')).stdout).toContain('kv database spread 0')
  expect((await trial.run('backup', '-')).stderr).toContain('is being spread')
  await trial.succeed('database', 'spread', 0, '--abort')
  expect(await trial.succeed('exec', '--cluster-keys', 'EXISTS', 'key:1')).toContain('0')
  await trial.send('DEL key:39999 key:39998')
  await interrupt(trial, 'copying')
  await (await masterOf(trial.cluster, 0)).kill()
  await waitFor('the failover', async () =>
    (await trial.cluster.linked((link) => link.state())).members.some(({isDown}) => isDown),
  )
  await trial.succeed('database', 'spread', 0)
  expect(await trial.send('DBSIZE')).toBe('39998')
  await trial.expectFilled(39_998)
})

test('a database that nearly fills its nodes is moved offline, across a restart of all nodes', LONG, async () => {
  const trial = await Trial.start({maxMemoryBytes: 40 * 2 ** 20})
  await trial.fill(30_000, 1_000)
  expect((await trial.run('database', 'spread', 0, '--yes')).stderr).toContain('--offline')
  await interrupt(trial, 'moving', '--offline')
  await expect(trial.send('GET key:1')).rejects.toThrow(ERR_SPREADING)
  expect((await trial.run('database', 'spread', 0, '--abort')).stderr).toContain('no way back')
  const {nodes, ports} = trial.cluster
  await Promise.all(nodes.map((node) => node.kill()))
  await Promise.all(nodes.map((node) => node.start(ports.filter((port) => port !== node.port))))
  await trial.cluster.settled(2)
  await trial.succeed('database', 'spread', 0)
  expect(await trial.send('DBSIZE')).toBe('30000')
  await trial.expectFilled(30_000)
})
