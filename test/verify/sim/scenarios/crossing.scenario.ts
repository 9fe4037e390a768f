/**
 * A request over several buckets of the spread database happens once and as a whole, whichever node is lost at
 * whichever step.
 */
import {DATABASE_PATIENCE_MS} from '../../../../src/constants.ts'
import {formatBuckets} from '../../../../src/base/bucket-ranges.ts'
import {NO_NODE} from '../../../../src/core/cluster/map/layout.ts'
import {Change} from '../../../../src/record/change.ts'
import {SETTLE_MS, type Lines} from './route.ts'
import {Players, TRANSFER, leftOver, scenario} from './players.ts'
import {Operator} from './backup.scenario.ts'
import {commitBugs} from './commit-bugs.scenario.ts'
import {Sender} from './sender.ts'
import {check} from './spread.scenario.ts'
import {AWAY_MS, SERVED_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'
import type {Reply} from '../../../../src/verify/workload/types.ts'

const STRAYING = "redis.call('INCR', KEYS[1]); return redis.call('INCR', ARGV[1])"

const STEPS: Readonly<Record<string, (p: Players) => boolean>> = {
  'a branch is prepared': (p) => p.isPrepared(p.other),
  'its replica is prepared': (p) => p.isPrepared(p.replicaOf('c')),
  'the home has decided': (p) => p.hasDecided(p.home),
  "the home's replica has the decision": (p) => p.hasDecided(p.replicaOf('a')),
  'a branch has committed': (p) => p.hasDecided(p.home) && !p.isPrepared(p.other),
}

interface Case {
  readonly lines: Lines
  readonly reply: Reply
  /** Of a and c afterwards. Each is 1 before. */
  readonly values: readonly Reply[]
}

const CASES: Readonly<Record<string, Case>> = {
  MULTI: {lines: TRANSFER, reply: [2, 2], values: ['2', '2']},
  DEL: {lines: ['DEL a c'], reply: 2, values: [null, null]},
  RENAME: {lines: ['RENAME a c'], reply: 'OK', values: [null, '1']},
  'a script with an undeclared key': {lines: [['EVAL', STRAYING, '1', 'a', 'c']], reply: 2, values: ['2', '2']},
}

/** Its first request teaches it that the database is spread. */
function* readySender(p: Players): Generator<Step, Sender, void> {
  const sender = new Sender(p.cast.route)
  yield* sender.connect(p.entry)
  sender.send(...p.named(['GET a']))
  yield* sender.expect('1')
  return sender
}

function* lostAt(stage: Stage, {lines, reply, values}: Case, step: string, lost: 'home' | 'other' | 'entry'): Script {
  const p = yield* Players.open(stage)
  const sender = yield* readySender(p)
  sender.send(...p.named(lines))
  // A script's first attempt is handed back.
  if (lines[0]![0] === 'EVAL') {
    yield* sender.readAttempt()
    sender.send()
  }
  yield stage.until(step, () => STEPS[step]!(p))
  stage.lose(p[lost], 'kill')
  if (lost === 'entry') {
    yield* sender.connect(p.other)
    sender.send()
  }
  yield* sender.expect(reply)
  yield* p.read(...values)
  yield* leftOver(stage)
}

/** Here the entry node is the sender, and its client stays connected. */
function* masterLostAt(stage: Stage, step: string, lost: 'home' | 'other', loss: 'kill' | 'pause'): Script {
  const p = yield* Players.open(stage)
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.until(step, () => STEPS[step]!(p))
  stage.lose(p[lost], loss)
  yield* p.cast.client.expect([2, 2])
  yield* p.read('2', '2')
  yield* leftOver(stage)
}

function* clientLeavesAt(stage: Stage, step: string): Script {
  const p = yield* Players.open(stage)
  const sender = yield* readySender(p)
  sender.send(...p.named(TRANSFER))
  yield stage.until(step, () => STEPS[step]!(p))
  sender.line.destroy()
  yield* leftOver(stage)
  yield* sender.connect(p.entry)
  sender.send()
  yield* sender.expect([2, 2])
}

function* allKilledAt(stage: Stage, step: string): Script {
  const p = yield* Players.open(stage)
  const sender = yield* readySender(p)
  sender.send(...p.named(TRANSFER))
  yield stage.until(step, () => STEPS[step]!(p))
  for (const node of stage.sim.running()) node.kill()
  yield stage.wait(SETTLE_MS)
  stage.restore()
  yield stage.must('the cluster is back', () => stage.unsettled() === null, 10 * SERVED_MS)
  yield* sender.connect(p.entry)
  sender.send()
  yield* sender.expect([2, 2])
  yield* p.read('2', '2')
  yield* leftOver(stage)
}

function* bucketsMove(stage: Stage, letter: 'a' | 'c'): Script {
  const p = yield* Players.open(stage)
  const bucket = p.cast.bucketOf(letter)
  const clients = [p.entry, p.home, p.other].map((node) => p.cast.route.connect(node))
  const ROUNDS = 100
  for (const client of clients) for (let i = 0; i < ROUNDS; i++) client.send(...p.named(TRANSFER))
  stage.move(bucket, p.entry)
  yield stage.must('the bucket moves although it is always held', () => stage.isServedBy(bucket, p.entry), 1000)
  for (const client of clients) yield* client.expect()
  yield* p.read(...Array<Reply>(2).fill(`${1 + 3 * ROUNDS}`))
}

/** Each transaction counts in both keys, so every backup must have equal values. */
function* backupsAmong(stage: Stage, lost: 'home' | 'other'): Script {
  const p = yield* Players.open(stage)
  const operator = new Operator(stage)
  const {keyspace} = operator.store.effects
  const valueOf = (letter: 'a' | 'c'): string => {
    const [key, change] = [Buffer.from(p.cast.named([letter])[0]!), new Change()]
    const node = keyspace.find(p.cast.bucketOf(letter), keyspace.hash(key, 0, key.length), key, 0, key.length)
    keyspace.types.of(node).read(node, change)
    return change.value.toString('latin1', change.valueOff, change.valueOff + change.valueLen)
  }
  const clients = [p.cast.route.connect(p.entry), p.cast.route.connect(p.entry)]
  const seen = new Set<string>()
  for (let i = 0; i < 6; i++) {
    for (const client of clients) for (let n = 0; n < 100; n++) client.send(...p.named(TRANSFER))
    if (i === 3) stage.lose(p[lost], 'kill')
    yield* operator.finishBackup()
    if (valueOf('a') !== valueOf('c')) stage.sim.violated('a backup has half of a transaction')
    seen.add(valueOf('a'))
  }
  yield stage.until('transactions have run between the backups', () => seen.size > 4, 0)
}

/** The question reaches the home before the transaction does. */
function* lateHome(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const [toHome, toOther] = [p.linkTo(p.home), p.linkTo(p.other)]
  toHome.isStalled = true
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.wait(SETTLE_MS)
  // The branch has voted. It loses the entry node, which does not notice.
  toOther.far.isStalled = true
  toOther.far.destroy()
  yield stage.until('the branch has been told that it is aborted', () => !p.isPrepared(p.other))
  toHome.isStalled = false
  yield stage.wait(SETTLE_MS)
  toOther.far.isStalled = false
  yield* p.cast.client.expect([2, 2])
  yield* p.read('2', '2')
}

/** Each script takes the two keys in another order, so they wait for each other all the time. */
function* deadlock(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const clients = Array.from({length: 10}, (_, i) => p.cast.route.connect([p.entry, p.home, p.other][i % 3]!))
  const ROUNDS = 10
  for (const [i, client] of clients.entries()) {
    const keys = i % 2 === 0 ? ['a', 'c'] : ['c', 'a']
    for (let round = 0; round < ROUNDS; round++) client.send(...p.named([['EVAL', STRAYING, '1', ...keys]]))
  }
  yield stage.until('a client is done', () => clients.some(({replyCount}) => replyCount === ROUNDS))
  yield stage.must('none has starved', () => clients.every(({replyCount}) => replyCount >= ROUNDS / 2), 0)
  for (const client of clients) yield* client.expect()
  const retries = stage.sim.running().reduce((sum, {engine}) => sum + engine.commits.counts.retries, 0)
  yield stage.until('some have given way', () => retries > 0, 0)
  yield* p.read('101', '101')
}

/** A push that is undone wakes nobody, spoils no WATCH and sends no message. */
function* wakeUp(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {route, client} = p.cast
  const [worker, watcher, subscriber] = [route.connect(p.other), route.connect(p.other), route.connect(p.home)]
  const script = "redis.call('RPUSH', KEYS[2], 'job'); redis.call('PUBLISH', 'news', 'job'); redis.call('GET', '{1}x')"
  yield* client.call(p.named(['DEL c'])[0]!, 1)
  worker.send(...p.named(['BLPOP c 0']))
  yield* watcher.call(p.named(['WATCH c'])[0]!, 'OK')
  yield* subscriber.call('SUBSCRIBE news', ['subscribe', 'news', 1])
  client.send(...p.named([['EVAL', script, '2', 'a', 'c']]))
  yield* client.expect()
  yield stage.wait(SETTLE_MS)
  yield stage.must('nobody has seen the push', () => worker.replyCount + subscriber.replyCount === 0, 0)
  watcher.send(...p.named(['MULTI', 'INCR a', 'RPUSH c real', 'EXEC']))
  yield* watcher.expect([2, 1])
  yield* worker.expect([p.cast.named(['c'])[0]!, 'real'])
}

function* lostHome(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {route, named, bucketOf} = p.cast
  const [bucket, replica] = [bucketOf('a'), p.replicaOf('a')]
  const isApart = (): boolean => [p.other, p.replicaOf('c')].every((node) => node !== p.home && node !== replica)
  yield stage.until('the branch has other copies', isApart, 0)
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.until('the home has decided', () => p.hasDecided(p.home))
  const ids = [p.home, replica].map((node) => stage.node(node).id)
  for (const node of [p.home, replica]) stage.lose(node, 'wipe')
  yield stage.wait(DATABASE_PATIENCE_MS + AWAY_MS)
  const reader = route.connect(p.other)
  const error = `CLUSTERDOWN This key waits for a transaction that only the master of bucket ${bucket} can end: see kv cluster check`
  yield* reader.call(named(['GET c'])[0]!, error)
  const isLost = (one: number): boolean => stage.map.master[one] === NO_NODE
  for (const node of ids) stage.propose({type: 'removed', node})
  yield stage.until('the home is lost', () => isLost(bucket), 4 * SERVED_MS)
  yield stage.wait(AWAY_MS)
  const lost = stage.sim.bucketsInPlay.filter(isLost)
  stage.propose({type: 'accept-loss', node: stage.node(p.entry).id, buckets: formatBuckets(lost)})
  yield* leftOver(stage)
  yield* reader.call(named(['GET c'])[0]!, '1')
}

function* blockedThroughFailover(stage: Stage, lost: 'home' | 'other'): Script {
  const p = yield* Players.open(stage)
  const {route, client, named} = p.cast
  const workers = [route.connect(p.entry), route.connect(p.entry)]
  yield* client.call(named(['DEL a c'])[0]!, 2)
  for (const worker of workers) worker.send(...named(['BRPOP a c 0']))
  yield stage.wait(SETTLE_MS)
  stage.lose(p[lost], 'kill')
  yield* client.call(named(['RPUSH c one'])[0]!, 1)
  yield stage.must(
    'one worker has the job',
    () => workers.filter(({replyCount}) => replyCount === 1).length === 1,
    SERVED_MS,
  )
  yield* client.call(named(['RPUSH a two'])[0]!, 1)
  for (const worker of workers) yield* worker.expect()
  yield* client.call(named(['EXISTS a c'])[0]!, 0)
}

function* watchSpans(stage: Stage, changed: string, reply: Reply): Script {
  const p = yield* Players.open(stage)
  const {route, client, named} = p.cast
  for (const line of named(['WATCH c b', 'WATCH d'])) yield* client.call(line, 'OK')
  yield* route.connect(p.other).call(named([`INCR ${changed}`])[0]!, 2)
  client.send(...named(['MULTI', 'SET a 5', 'EXEC']))
  yield* client.expect(reply)
  yield* check(
    p.cast,
    ['a', 'b', 'c', 'd'].map((key) => (key === 'a' && reply ? '5' : key === changed ? '2' : '1')),
  )
}

export const crossing: readonly Scenario[] = [
  ...commitBugs.map(([, one]) => one),
  scenario('a branch asks the home before the home has heard of the transaction', lateHome),
  scenario('scripts that take two buckets in opposite orders all end', deadlock),
  scenario('nobody sees a change that is undone', wakeUp),
  scenario('a prepared bucket has lost its home', lostHome, {nodes: 7}),
  scenario('a transaction runs if no key that it watches on three nodes has changed', (stage) =>
    watchSpans(stage, 'a', ['OK']),
  ),
  ...['b', 'c', 'd'].map((key) =>
    scenario(`a transaction fails if its watched key ${key} has changed`, (stage) => watchSpans(stage, key, null)),
  ),
  ...(['a', 'c'] as const).map((key) =>
    scenario(`the bucket of ${key} moves under transactions`, (stage) => bucketsMove(stage, key)),
  ),
  ...(['home', 'other'] as const).map((lost) =>
    scenario(`clients block on two buckets while the ${lost} master dies`, (stage) =>
      blockedThroughFailover(stage, lost),
    ),
  ),
  ...(['home', 'other'] as const).map((lost) =>
    scenario(`backups have whole transactions while the ${lost} master dies`, (stage) => backupsAmong(stage, lost)),
  ),
  ...Object.keys(STEPS).flatMap((step) => [
    scenario(`a client disconnects when ${step}`, (stage) => clientLeavesAt(stage, step)),
    scenario(`all nodes are killed when ${step}`, (stage) => allKilledAt(stage, step), {fsync: 'everysec'}),
    ...(['home', 'other'] as const).flatMap((lost) =>
      (['kill', 'pause'] as const).map((loss) =>
        scenario(`a transaction's ${lost} master meets a ${loss} when ${step}`, (stage) =>
          masterLostAt(stage, step, lost, loss),
        ),
      ),
    ),
  ]),
  ...Object.entries(CASES).flatMap(([name, one]) =>
    (name === 'MULTI'
      ? Object.keys(STEPS)
      : ['its replica is prepared', "the home's replica has the decision"]
    ).flatMap((step) =>
      (['home', 'other', 'entry'] as const).map((lost) =>
        scenario(`the ${lost} node of ${name} is killed when ${step}`, (stage) => lostAt(stage, one, step, lost)),
      ),
    ),
  ),
]
