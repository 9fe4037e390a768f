/**
 * An exception in each command's handler in turn, in a simulated cluster with logs and with other clients at work.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {IS_WRITE, RUNS_SCRIPT, type Command} from '../../../../src/core/execution/command/command.ts'
import {DONE} from '../../../../src/core/execution/context.ts'
import {Session} from '../../../../src/core/execution/session/session.ts'
import {runScenario} from '../../../../src/verify/sim/scenario.ts'
import {seededRandom} from '../../../support/random.ts'
import {encodeCommand} from '../../../support/raw-connection.ts'
import {FILLERS, MODULE_FILLERS, randomRequest} from '../../../support/table-commands.ts'
import {TestEngine} from '../../support.ts'
import {inject, type Moment} from './inject.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const OPTIONS = {nodes: 3, fsync: 'everysec', clients: 2, pace: 40, ballast: 0} as const
const COMMANDS = new TestEngine().engine.table.all.filter(({run}) => run !== null)
const TRIES = 3_000
/** These change keys only on the standalone port, or with the help of another program. */
const UNREACHED = /^(move|swapdb|migrate|db\w+|kv\w+)$/
/** Random arguments never suit these commands. */
const ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
  'json.strappend': ['$.*', '"b"'],
  'bf.reserve': ['0.1', '10'],
  'bf.loadchunk': ['2', 'x'],
}
/** What these commands undo. */
const PREPARED: Readonly<Record<string, (key: string) => string[][]>> = {
  spersist: (key) => [['SADDEX', key, 'EX', '9999', 'MEMBERS', '2', 'a', 'b']],
  'bless|clear': (key) => [
    ['SET', key, 'v'],
    ['BLESS', 'SET', key, 'NO-EVICT'],
  ],
}
const TWO_WRITES = "redis.call('SET', KEYS[1], 1) redis.call('SET', KEYS[1], 2)"

interface Case {
  readonly name: string
  readonly before: readonly string[][]
  readonly request: readonly string[]
}

/** A request of the command that changes a key, and the requests that prepare that. */
function changingCase(command: Command, keys: readonly string[]): Case | null {
  const random = seededRandom(1)
  const test = new TestEngine()
  const {fullName: name} = command
  test.run('SET', keys[0]!, 'v')
  const payload = test.run('DUMP', keys[0]!) as string
  for (let i = 0; i < TRIES; i++) {
    const filler = PREPARED[name] ?? random.pick(MODULE_FILLERS[command.spec.group] ?? FILLERS)
    const before = [['DEL', ...keys], ...filler(keys[0]!), ...(random.chance(0.5) ? filler(keys[1]!) : [])]
    const special = name.startsWith('restore') ? ['0', payload] : ARGUMENTS[name]
    const usual = special ? [name, keys[0]!, ...special] : randomRequest(random, command, keys)
    const request = name === 'pfdebug' ? [name, 'TODENSE', keys[0]!] : usual
    for (const words of before) test.run(...words)
    const {changes} = test.engine.effects
    const client = test.connect()
    const {verdict} = client.send(...request)
    test.engine.disconnect(client.session)
    if (verdict === DONE && test.engine.effects.changes > changes) return {name, before, request}
  }
  return null
}

function keysOf({sim}: Stage): {bucket: number; keys: string[]} {
  for (let tag = 0; ; tag++) {
    const bucket = keyBucket(Buffer.from(`${tag}`), 0, `${tag}`.length)
    if (sim.bucketsInPlay.includes(bucket)) return {bucket, keys: [`{${tag}}a`, `{${tag}}b`]}
  }
}

function* send(stage: Stage, i: number, requests: readonly (readonly string[])[], session?: Session): Script {
  let isAnswered = false
  const bytes = requests.map((words) => encodeCommand(words.map((word) => Buffer.from(word, 'latin1'))))
  const answer = (reply: Buffer | null): void => {
    isAnswered = true
    replies.push(reply?.toString('latin1') ?? 'cut off')
  }
  stage.node(i).request(bytes, answer, session)
  yield stage.must(`${requests.at(-1)![0]} is answered`, () => isAnswered, 2_000)
}
const replies: string[] = []

/** Returns after the cluster has healed. The keys must be as they were. */
function* fail(stage: Stage, {name, before, request}: Case, moment: Moment): Script {
  const {bucket, keys} = keysOf(stage)
  const master = (): number => stage.nodeOf(stage.map.master[bucket]!)
  const dumps = keys.map((key) => ['DUMP', key])
  const node = stage.node(master())
  const session = new Session(1e6, 'client', 'here', 0, true)
  yield* send(stage, master(), [['DEL', ...keys], ...before], session)
  yield* send(stage, master(), dumps)
  const stored = replies.at(-1)
  const {count} = node.engine.faults
  const own = name.startsWith('flush')
    ? stage.sim.bucketsInPlay.filter((one) => stage.isMaster(one, master()))
    : [bucket]
  const restore = inject(node.engine, name, moment, session)
  node.fault = () => undefined
  yield* send(stage, master(), [request], session)
  restore()
  expect([name, replies.at(-1)]).toEqual([name, expect.stringMatching(/^-ERR internal error.*changed no key\r\n$/)])
  expect(node.engine.faults.count).toBe(count + 1)
  if (moment === 'after') {
    // A flush fails after its first bucket, which may be another one.
    const isGivenUp = (one: number): boolean => stage.isServedWithout(one, [stage.sim.ids.indexOf(node.id)])
    yield stage.must(`another node serves after ${name}`, () => own.some(isGivenUp), 900)
    yield stage.must('all copies are back', () => stage.sim.schedule.events % 20 === 0 && !stage.unsettled(), 9_000)
    yield stage.must('it is served', () => stage.isServedBy(bucket, master()), 900)
  }
  yield* send(stage, master(), dumps)
  expect([name, replies.at(-1)]).toEqual([name, stored])
  expect(stage.sim.running()).toHaveLength(3)
}

test('before its first change, every command gives an error and affects no node', () => {
  const script = function* (stage: Stage): Script {
    const {keys} = keysOf(stage)
    const {revision} = stage.map
    for (const command of COMMANDS) {
      const request = command.fullName.split('|')
      while (request.length < Math.abs(command.arity)) request.push(keys[0]!)
      yield* fail(stage, {name: command.fullName, before: [], request}, 'before')
    }
    expect(stage.map.revision).toBe(revision)
  }
  expect(runScenario({name: 'before', options: OPTIONS, script}).violations).toEqual([])
  expect(COMMANDS.length).toBeGreaterThan(350)
})

test(
  'after its first change, every write costs its master the copy, and nothing of it stays',
  {timeout: 300_000},
  () => {
    const script = function* (stage: Stage): Script {
      const {keys} = keysOf(stage)
      const writes = COMMANDS.filter(
        ({bits, firstKey}) => (bits & (IS_WRITE | RUNS_SCRIPT)) === IS_WRITE && firstKey > 0,
      )
      const cases = writes
        .filter(({fullName}) => !UNREACHED.test(fullName))
        .map((one) => changingCase(one, keys) ?? one)
      expect(cases.flatMap((one) => ('fullName' in one ? [one.fullName] : []))).toEqual([])
      const set = ['SET', keys[0]!, 'v']
      const others = [
        {name: 'flushall', before: [set], request: ['FLUSHALL']},
        {name: 'flushdb', before: [set], request: ['FLUSHDB']},
        {name: 'exec', before: [['MULTI'], ['MSET', keys[0]!, '1', keys[1]!, '2']], request: ['EXEC']},
      ]
      for (const one of [...(cases as Case[]), ...others]) yield* fail(stage, one, 'after')
      const undone = {
        name: 'set',
        before: [],
        request: ['EVAL', `redis.call('INCR', KEYS[1]) ${TWO_WRITES}`, '1', keys[0]!],
      }
      yield* fail(stage, undone, 'before')
    }
    expect(runScenario({name: 'after', options: OPTIONS, script}).violations).toEqual([])
  },
)
