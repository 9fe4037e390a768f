/** A forwarded request runs once and gets its true reply, whenever its master or its tunnel is lost. */
import {ERR_SPENT, ERR_OUTCOME_UNKNOWN} from '../../../../src/protocol/kvbatch.ts'
import {Route, SETTLE_MS, type Lines} from './route.ts'
import {slowDown} from './slow-link.ts'
import {AWAY_MS, SERVED_MS, VERBS} from './words.ts'
import type {Loss} from '../../../../src/verify/sim/faults/outages.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'
import type {Reply} from '../../../../src/verify/workload/types.ts'

/** The script's requests are the only ones, so that no other client opens a tunnel. */
export const OPTIONS = {isStandalone: true, nodes: 5, clients: 0, buckets: 0, ballast: 0, seconds: 0}
/** Small values take the way of large ones. */
export const LONG = {...OPTIONS, isLong: true}

const NUMBERS = Array.from({length: 2_000}, (_, i) => `m${i}`)
export const LARGE = 'v'.repeat(100_000)
const SLOW_SCRIPT = [
  'EVAL',
  "for i = 1, 300 do redis.call('incr', KEYS[1]) end for i = 1, 3e6 do end return 7",
  '1',
  'n',
]
const LONG_TRANSACTION = ['MULTI', ...Array<string>(300).fill('INCR n'), 'EXEC']
const COUNTS = Array.from({length: 300}, (_, i) => i + 1)

export interface Case {
  readonly setup?: Lines
  readonly lines: Lines
  /** The last ones. */
  readonly replies: readonly Reply[]
  /** A read and its reply, which show that the requests have run once. */
  readonly check: readonly [string, Reply]
}

export const SHORT: Readonly<Record<string, Case>> = {
  'a pipeline': {lines: ['INCR n', 'GET n', 'INCR n', 'GET n'], replies: [1, '1', 2, '2'], check: ['GET n', '2']},
  'a transaction': {lines: ['MULTI', 'INCR n', 'EXEC'], replies: [[1]], check: ['GET n', '1']},
  'a watched transaction': {
    setup: ['WATCH n'],
    lines: ['MULTI', 'INCR n', 'EXEC'],
    replies: [[1]],
    check: ['GET n', '1'],
  },
  'a script': {lines: ["EVAL return(redis.call('incr',KEYS[1])) 1 n"], replies: [1], check: ['GET n', '1']},
  'a blocking pop': {setup: ['RPUSH q a b'], lines: ['BLPOP q 0'], replies: [['q', 'a']], check: ['LLEN q', 1]},
  'FLUSHDB in a pipeline': {lines: ['INCR n', 'FLUSHDB', 'INCRBY n 5'], replies: [1, 'OK', 5], check: ['DBSIZE', 1]},
}

const PENDING = [
  ...NUMBERS.slice(0, 300).map(() => 'XADD s * f v'),
  'XGROUP CREATE s g 0',
  'XREADGROUP GROUP g c STREAMS s >',
]

/** Each gives another reply if it runs twice. */
export const JOBS: Readonly<Record<string, Case>> = {
  SDIFFSTORE: {
    setup: [
      ['SADD', 'a', ...NUMBERS],
      ['SADD', 'b', ...NUMBERS.slice(500)],
    ],
    lines: ['GET open', 'SDIFFSTORE b a b'],
    replies: ['1', 500],
    check: ['SCARD b', 500],
  },
  'a large SET': {lines: ['INCR n', ['SET', 'a', LARGE, 'NX']], replies: [1, 'OK'], check: ['STRLEN a', LARGE.length]},
  BITOP: {setup: ['SETBIT a 8000000 1'], lines: ['BITOP NOT a a'], replies: [1_000_001], check: ['GETBIT a 0', 1]},
  'XGROUP DELCONSUMER': {
    setup: PENDING,
    lines: ['XGROUP DELCONSUMER s g c'],
    replies: [300],
    check: ['XINFO CONSUMERS s g', []],
  },
  'a long script': {lines: ['INCR a', SLOW_SCRIPT, 'INCR a'], replies: [1, 7, 2], check: ['GET n', '300']},
  'a long transaction': {lines: ['INCR a', ...LONG_TRANSACTION], replies: [COUNTS], check: ['MGET a n', ['1', '300']]},
}

function* finish({client}: Route, {replies, check}: Case): Script {
  yield* client.expect(...replies)
  yield* client.call(...check)
}

function* loseAfter(stage: Stage, one: Case, loss: Loss): Script {
  const route = yield* Route.open(stage, one.setup)
  // A transaction waits at the entry node for the requests before it.
  const isSplit = one.lines.indexOf('MULTI') > 0
  if (isSplit) yield* route.client.call(one.lines[0]!, 1)
  yield* route.sendAndLoseReplies(...one.lines.slice(Number(isSplit)))
  yield* route.failOver(loss)
  yield* finish(route, one)
}

/** The master's jobs take no step until the returned function is called. */
function stall(route: Route): () => void {
  const node = route.node(route.master)
  const {parking, host} = node.engine
  const work = parking.work.bind(parking)
  parking.work = (budget) => budget
  return () => {
    parking.work = work
    node.turn(() => host.requestWork())
  }
}

/** The replies before the long request may have left, but none without its change. */
function* loseDuring(stage: Stage, one: Case, lost: 'master' | 'tunnel'): Script {
  const route = yield* Route.open(stage, one.setup)
  const {parking} = route.node(route.master).engine
  const {requests} = route
  yield stage.wait(SETTLE_MS)
  route.client.send(...one.lines)
  yield stage.until('it runs in steps', () => parking.hasJobs)
  if (lost === 'master') yield* route.failOver()
  else {
    const goOn = stall(route)
    route.node(route.entry).turn(() => requests.destroy())
    yield stage.wait(SETTLE_MS)
    yield stage.until('the first attempt still runs', () => parking.hasJobs, 0)
    goOn()
  }
  yield* finish(route, one)
}

function* readBeforeUnlock(stage: Stage): Script {
  const route = yield* Route.open(stage, ['SET data old', 'SET lock first'])
  yield* route.sendAndLoseReplies('GET data', 'DEL lock')
  const other = route.connect(route.master)
  yield* other.call('SET lock second NX', 'OK')
  yield* other.call('SET data new', 'OK')
  yield* route.failOver()
  yield* route.client.expect('old', 1)
  yield* route.client.call('GET lock', 'second')
}

function* longReadBeforeUnlock(stage: Stage): Script {
  const route = yield* Route.open(stage, [['SET', 'data', LARGE], 'SET lock first'])
  yield* route.sendAndLoseReplies('INCR n', 'GET data', 'DEL lock', 'INCR n')
  yield* route.connect(route.master).call('SET lock second NX', null)
  yield* route.failOver()
  yield* route.client.expect(1, LARGE, 1, 2)
}

/** The second attempt changes nothing, so that no receipt tells the first master of it. */
function* lateOriginal(stage: Stage): Script {
  const route = yield* Route.open(stage, ['SET taken other'])
  const {requests, replies} = route
  requests.isStalled = true
  route.client.send('SETNX taken late')
  yield stage.wait(SETTLE_MS)
  yield* route.moveTo(route.replica)
  yield stage.wait(SETTLE_MS)
  route.node(route.entry).turn(() => requests.destroy())
  yield* route.client.expect(0)
  const other = route.connect(route.replica)
  yield* other.call('DEL taken', 1)
  yield* route.moveTo(route.master)
  yield stage.until('the first master still listens', () => !replies.isOver, 0)
  requests.isStalled = false
  yield stage.until('the original has arrived', () => replies.isOver)
  yield* other.call('GET taken', null)
}

function* resetWhileBlocked(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const {blocking} = route.node(route.master).engine
  route.client.send('BLPOP q 0')
  for (let i = 0; i < 3; i++) {
    yield stage.wait(SETTLE_MS)
    yield stage.until('it is blocked', () => blocking.count === 1)
    const {requests} = route
    requests.isMute = true
    route.node(route.entry).turn(() => requests.destroy())
  }
  yield stage.wait(SETTLE_MS)
  yield* route.connect(route.master).call('RPUSH q a b', 2)
  yield* route.client.expect(['q', 'a'])
  yield* route.client.call('LLEN q', 1)
}

function* resetAgainAndAgain(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const {links} = route.node(route.master)
  yield* route.sendAndLoseReplies('INCR n')
  // New tunnels open, and then carry no request.
  for (let i = 0; i < 3; i++) {
    const {requests, replies} = route
    route.node(route.entry).turn(() => requests.destroy())
    yield stage.until('the master has a new tunnel', () => replies.isOver && links.size > 0)
    route.requests.isMute = true
    yield stage.wait(SETTLE_MS)
  }
  const {requests} = route
  route.node(route.entry).turn(() => requests.destroy())
  yield* route.client.expect(1)
  yield* route.client.call('GET n', '1')
}

/** The entry node stands still meanwhile, so that its second attempt goes to the same master. */
function* deposedAndPromoted(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const {master, replica, entry, bucket} = route
  const {effects} = route.node(master).engine
  const seq = effects.seq[bucket]!
  stage.sim.network.cut(route.node(master).id, route.node(replica).id)
  route.client.send('INCR n')
  yield stage.until('the master has executed it', () => effects.seq[bucket]! > seq)
  const resume = stage.lose(entry, 'pause')
  const heal = stage.lose(master, 'cut')
  yield stage.must('the replica serves', () => stage.isServedBy(bucket, replica), SERVED_MS)
  heal()
  yield stage.until('the first master is back', () => !stage.member(master)!.isDown)
  yield stage.wait(AWAY_MS)
  yield* route.moveTo(master)
  resume()
  yield* route.client.expect(1)
  yield* route.client.call('GET n', '1')
}

function* swapBetweenAttempts(stage: Stage, hasRun: boolean): Script {
  const route = yield* Route.open(stage)
  const {database} = route
  const other = database === 0 ? 1 : 0
  route.requests.isMute = !hasRun
  yield* route.sendAndLoseReplies('INCR n')
  yield* route.connect(route.replica).call(`SWAPDB ${database} ${other}`, 'OK')
  yield* route.failOver()
  yield* route.client.expect(1)
  yield* route.client.call('GET n', hasRun ? null : '1')
  yield* route.connect(route.entry, other).call('GET n', hasRun ? '1' : null)
}

/** The third master has the receipt from a snapshot. */
function* twoMastersDie(stage: Stage): Script {
  const route = yield* Route.open(stage, [['SET', 'data', LARGE]])
  const {bucket, entry, master, replica} = route
  yield* route.sendAndLoseReplies('INCR n', 'GET data', 'INCR n')
  const {links} = route.node(entry)
  stage.lose(master, 'kill')
  const toReplica = () => [...links].find(({expectedId}) => expectedId === route.node(replica).id)
  yield stage.until('the replica has a tunnel', () => toReplica() !== undefined && route.node(replica).links.size > 0)
  toReplica()!.isMute = true
  yield stage.until('there is a new replica', () => stage.map.copyCount(bucket) === 2)
  stage.lose(replica, 'kill')
  yield* route.client.expect(1, ERR_OUTCOME_UNKNOWN, ERR_SPENT)
  yield* route.client.call('GET n', '1')
}

/** Two masters in a row are lost with the requests in flight, and the first is back before the second is lost. */
function* firstMasterReturns(stage: Stage, loss: Loss, replies: readonly Reply[]): Script {
  const route = yield* Route.open(stage)
  const {bucket, entry, master, replica} = route
  route.requests.isMute = true
  route.client.send('GET open', 'INCR n')
  yield stage.wait(SETTLE_MS)
  const {links} = route.node(entry)
  const restore = stage.lose(master, loss)
  const toReplica = () => [...links].find(({expectedId}) => expectedId === route.node(replica).id)
  yield stage.until('the replica has a tunnel', () => toReplica() !== undefined && route.node(replica).links.size > 0)
  toReplica()!.isMute = true
  restore()
  yield stage.until('the first master is back', () => stage.member(master)?.isDown === false)
  yield stage.until('there is a new replica', () => stage.map.copyCount(bucket) === 2)
  stage.lose(replica, 'cut')
  yield* route.client.expect(...replies)
}

/** The second master is replaced while it still answers, and it stays down. A read leaves no receipt to answer from. */
function* secondMasterIsSlow(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const {bucket, entry, master, replica} = route
  route.requests.isMute = true
  route.client.send('GET open')
  yield stage.wait(SETTLE_MS)
  const {links} = route.node(entry)
  stage.lose(master, 'kill')
  const toReplica = () => [...links].find(({expectedId}) => expectedId === route.node(replica).id)
  yield stage.until('the replica has a tunnel', () => toReplica() !== undefined && route.node(replica).links.size > 0)
  toReplica()!.isMute = true
  yield stage.until('there is a new replica', () => stage.map.copyCount(bucket) === 2)
  yield* slowDown(stage, replica)
  yield stage.until('the slow master is down', () => stage.member(replica)!.isDown)
  yield* route.client.expect('1')
  yield stage.must('the slow master is still down', () => stage.member(replica)!.isDown, 0)
  stage.sim.network.delays.clear()
}

/** The new process gets the second attempt before the old one is declared down, and never answers it. */
function* restartAtOnce(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const {links} = route.node(route.entry)
  const {requests} = route
  requests.isMute = true
  route.client.send('GET open', 'INCR n')
  yield stage.wait(SETTLE_MS)
  stage.lose(route.master, 'kill')()
  yield stage.until(
    'the new process has a tunnel',
    () => !links.has(requests) && route.node(route.master).links.size > 0,
  )
  route.requests.isMute = true
  yield* route.client.expect('1', 1)
}

const LOSSES = ['kill', 'pause', 'cut'] as const

export const batches: readonly Scenario[] = [
  {name: 'a repeated read does not see what followed the write behind it', options: OPTIONS, script: readBeforeUnlock},
  {name: 'a write behind a long read waits until that is answered', options: OPTIONS, script: longReadBeforeUnlock},
  {name: 'a deposed master does not confirm a write that no replica got', options: OPTIONS, script: deposedAndPromoted},
  {name: 'a late original does not run at a master that has returned', options: OPTIONS, script: lateOriginal},
  {name: 'a blocked client gets one element after its tunnel was reset', options: OPTIONS, script: resetWhileBlocked},
  {name: 'resets of a tunnel do not count as lost masters', options: OPTIONS, script: resetAgainAndAgain},
  {name: 'a master that restarts at once counts as one lost master', options: OPTIONS, script: restartAtOnce},
  {name: 'a third master answers from the receipt, and runs nothing', options: OPTIONS, script: twoMastersDie},
  ...LOSSES.map((loss) => ({
    name: `a master that ${VERBS[loss]} and returns ${loss === 'kill' ? 'counts' : 'does not count'} as a lost master`,
    options: OPTIONS,
    script: (stage: Stage) =>
      firstMasterReturns(stage, loss, loss === 'kill' ? [ERR_OUTCOME_UNKNOWN, ERR_SPENT] : ['1', 1]),
  })),
  ...[true, false].map((hasRun) => ({
    name: `SWAPDB comes between two attempts, and the first has ${hasRun ? 'run' : 'not run'}`,
    options: OPTIONS,
    script: (stage: Stage) => swapBetweenAttempts(stage, hasRun),
  })),
  ...Object.entries(SHORT).flatMap(([name, one]) =>
    LOSSES.map((loss) => ({
      name: `the master ${VERBS[loss]} before its reply to ${name} arrives`,
      options: OPTIONS,
      script: (stage: Stage) => loseAfter(stage, one, loss),
    })),
  ),
  ...Object.entries(JOBS).flatMap(([name, one]) => [
    {
      name: `the master is killed before its reply to ${name} arrives`,
      options: LONG,
      script: (stage: Stage) => loseAfter(stage, one, 'kill'),
    },
    ...(['master', 'tunnel'] as const).map((lost) => ({
      name: `the ${lost} is lost in the middle of ${name}`,
      options: LONG,
      script: (stage: Stage) => loseDuring(stage, one, lost),
    })),
  ]),
  {
    name: 'a master that is only too slow does not count as a lost master',
    options: OPTIONS,
    script: secondMasterIsSlow,
  },
]
