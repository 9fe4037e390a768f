/** The test of conversations notices a server that is wrong, and each allowed difference has a limit. */
import {afterAll, describe, expect, onTestFinished, test} from 'vitest'
import {beforeAllWith} from '../../support/programs.ts'
import {startLyingProxy} from '../differential/lying-proxy.ts'
import {allowancesIn} from './allowed.ts'
import {Cache} from './cache.ts'
import {commonStart, mismatchOf, staleKeys} from './compare.ts'
import {converse, type Outcome, type Subject} from './conversation.ts'
import {ALL_KEYS, BROKEN_REDIRECT, CLOSE, type Frame} from './frame.ts'
import {startValkey, type Valkey} from './reference.ts'
import {CONTROL_ROUTE, KV_ROUTES, type Work} from './routes.ts'
import {request} from './step.ts'

const reply = (text: string): Frame => ({kind: 'reply', text, source: ''})
const message = (text: string): Frame => ({kind: 'message', text, source: 'c1'})
const event = (key: string): Frame => ({kind: 'event', text: key, source: '', key})
const drop = (key: string): Frame => ({kind: 'invalidation', text: key, source: key, key})

function passes(wanted: readonly Frame[], got: readonly Frame[], name = 'node', work: Work = 'none'): boolean {
  const route = [CONTROL_ROUTE, ...KV_ROUTES].find((one) => one.name === name)!
  const sourcesOf = (frames: readonly Frame[]): Set<string> => new Set(frames.map(({source}) => source))
  const invalidated = {wanted: sourcesOf(wanted), got: sourcesOf(got)}
  return mismatchOf({wanted, got}, invalidated, [request('DEL', '{a}', '{b}')], allowancesIn({route, work})) === null
}

describe('the comparison', () => {
  test.each([reply, message, event])('allows no lost, doubled or reordered frame, nor another close (%#)', (make) => {
    const [one, two] = [make('{a}1'), make('{b}2')]
    expect(passes([one, two], [one, two], 'proxy-spread', 'restarts')).toBe(true)
    for (const got of [[one], [one, two, two], [two, one], [one, two, CLOSE]])
      expect(passes([one, two], got, 'proxy-spread', 'restarts')).toBe(false)
    expect(passes([one, CLOSE], [one], 'proxy-spread', 'restarts')).toBe(false)
  })

  test("allows a SHA-1 in a script's error, and no other change of it", () => {
    const wanted = [reply('-ERR no script: on @user_script:1.')]
    const got = (cause: string): Frame[] => [reply(`-ERR ${cause} script: ${'a'.repeat(40)}, on @user_script:1.`)]
    expect(passes(wanted, got('no'))).toBe(true)
    expect(passes(wanted, got('other'))).toBe(false)
    expect(passes(wanted, got('no'), 'valkey')).toBe(false)
  })

  test.each([
    ['the events of a split DEL in another order', [event('{a}'), event('{b}')], [event('{b}'), event('{a}')]],
    ['a repeated invalidation', [drop('k')], [drop('k'), drop('k')]],
    ['a flush that names its keys', [drop(ALL_KEYS)], [drop('k')]],
  ])('allows %s only in the spread database', (_, wanted, got) => {
    expect(passes(wanted, got, 'node-spread')).toBe(true)
    expect(passes(wanted, got, 'node')).toBe(false)
  })

  test('allows a missing invalidation only after one of all keys, or in planned work', () => {
    expect(passes([drop('k')], [], 'node-spread')).toBe(false)
    expect(passes([drop('k')], [drop(ALL_KEYS)])).toBe(true)
    expect(passes([], [drop(ALL_KEYS), drop('k')])).toBe(false)
    expect(passes([drop('k')], [], 'node', 'moves')).toBe(true)
  })

  test('lets a client that quits miss its last pushes, but no reply and no push before another', () => {
    const [ok, one, two] = [reply('+OK'), message('1'), message('2')]
    expect(passes([one, two, ok, CLOSE], [one, ok, CLOSE])).toBe(true)
    expect(passes([one, two, ok, CLOSE], [two, ok, CLOSE])).toBe(false)
    expect(passes([one, two, ok, CLOSE], [one, two, CLOSE])).toBe(false)
    expect(passes([one, two, CLOSE], [one, CLOSE])).toBe(false)
  })

  test('demands one notice of a broken redirection', () => {
    const notice = drop(BROKEN_REDIRECT)
    expect(passes([notice, notice], [notice])).toBe(true)
    expect(passes([notice], [], 'node-spread', 'moves')).toBe(false)
  })

  test('finds the stale value that stays when an invalidation overtakes its reply', () => {
    const cache = new Cache()
    const wanted = {frames: [drop('k')], cache: new Cache()}
    cache.answered(request('CLIENT', 'TRACKING', 'ON'), {type: '+', text: 'OK'})
    cache.invalidate('k')
    cache.answered(request('GET', 'k'), {type: '$', bytes: Buffer.from('old')})
    expect(staleKeys(wanted, cache)).toEqual(['k'])
    cache.invalidate('k')
    expect(staleKeys(wanted, cache)).toEqual([])
  })

  test('lets a client over its output limit miss the last messages, if it has no gap and is closed', () => {
    const passesWith = (...frames: Frame[]): boolean => {
      const {wanted, got} = commonStart({wanted: [...['1', '2', '3'].map(message), CLOSE], got: frames})
      return passes(wanted, got)
    }
    expect(passesWith(message('1'), CLOSE)).toBe(true)
    expect(passesWith(message('1'), message('3'), CLOSE)).toBe(false)
    expect(passesWith(message('1'))).toBe(false)
  })
})

describe('a conversation with a second Valkey', {tags: ['ci']}, () => {
  const servers: Valkey[] = []

  beforeAllWith(['the Valkey of .ci/valkey'], async () => void servers.push(await startValkey(), await startValkey()))
  afterAll(() => Promise.all(servers.map((server) => server.stop())))

  async function hold(seed: number, subject: Subject = servers[1]!): Promise<Outcome> {
    const outcome = await converse(servers[0]!, subject, {route: CONTROL_ROUTE, work: 'none'}, seed)
    for (const server of servers) await server.operators()[0]!.cleanUp('none')
    return outcome
  }

  test('has the same steps for the same seed', async () => {
    const stepsOf = async (seed: number): Promise<string[]> =>
      (await hold(seed)).transcript.whole().filter((line) => /^ *\d/.test(line))
    const steps = await stepsOf(2)
    expect(await stepsOf(2)).toEqual(steps)
    expect(await stepsOf(4)).not.toEqual(steps)
  })

  test.each([
    ['reply', '+QUEUED', '+OK', /differs at the reply to/],
    ['message', 'notes\r\n$5\r\nc', 'notes\r\n$5\r\nx', /differs at message/],
  ])('fails on a wrong %s', async (_, truth, lie, complaint) => {
    const second = servers[1]!
    const liar = await startLyingProxy(
      {...second, kind: 'redis', host: '127.0.0.1', port: second.ports[0]!, pid: 0},
      truth,
      lie,
    )
    onTestFinished(() => liar.stop())
    expect((await hold(1, {...second, ports: [liar.port]})).difference?.message).toMatch(complaint)
  })
})
