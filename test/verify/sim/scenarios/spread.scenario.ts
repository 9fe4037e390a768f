/**
 * Each part of a request to the spread database runs once, whichever of its masters or its own node the sender loses.
 */
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {DATABASE_PATIENCE_MS, FAILURE_TIMEOUT_MS} from '../../../../src/constants.ts'
import {statusOf} from '../../../../src/core/commands/internal/proxy-commands.ts'
import {keyOfBucket} from '../../../../src/protocol/migration.ts'
import {ERR_SWAPPED} from '../../../../src/protocol/spread-rules.ts'
import {OPTIONS} from './batches.scenario.ts'
import {Route, SETTLE_MS, type Client} from './route.ts'
import {Sender} from './sender.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'
import type {Reply} from '../../../../src/verify/workload/types.ts'

export const SPREAD = {...OPTIONS, isSpread: true, buckets: 100}

/** The route's master has the keys `a` and `b`, in two buckets. Another node has `c`, and the entry node has `d`. */
export interface Cast {
  readonly route: Route
  readonly client: Client
  /** Gives these one-letter keys their real names. `*` is a missing key in each bucket. */
  readonly named: (lines: readonly string[]) => string[]
  readonly bucketOf: (letter: 'a' | 'b' | 'c' | 'd') => number
}

interface Case {
  readonly lines: readonly string[]
  readonly buckets?: number
  readonly replies: readonly Reply[]
  /** Of a, b, c and d afterwards. Each is 1 before. */
  readonly values: readonly Reply[]
}

const LONG_MGET = `MGET${' a b c d'.repeat(3)}`
const QUEUED = ['OK', 'QUEUED', 'QUEUED', 'QUEUED']
const CASES: Readonly<Record<string, Case>> = {
  'a pipeline': {
    lines: ['GET a', 'INCR c', 'INCR a', 'GET b', 'INCR d', 'INCR b', 'GET c', 'GET a', 'INCR c', 'INCR a'],
    replies: ['1', 2, 2, '1', 2, 2, '2', '2', 3, 3],
    values: ['3', '2', '3', '2'],
  },
  DEL: {lines: ['DEL a b c d'], replies: [4], values: [null, null, null, null]},
  'split commands between others': {
    lines: ['MGET d c b a', 'MSET a 5 c 6', 'INCR a', 'EXISTS a a c', 'UNLINK b d', 'MGET a b c'],
    replies: [['1', '1', '1', '1'], 'OK', 6, 3, 2, ['6', null, '6']],
    values: ['6', null, '6', null],
  },
  'a long MGET': {
    lines: [LONG_MGET, 'INCR b', LONG_MGET],
    replies: [Array(12).fill('1'), 2, Array(3).fill(['1', '2', '1', '1']).flat()],
    values: ['1', '2', '1', '1'],
  },
  'pushes between other requests': {
    lines: ['GET a', 'DEL b', 'RPUSH b x', 'INCR a', 'RPUSH b y', 'GET c', 'LPOP b 9', 'INCR c'],
    replies: ['1', 1, 1, 2, 2, '1', ['x', 'y'], 2],
    values: ['2', null, '2', '1'],
  },
  'a DEL that leaves in waves': {
    lines: ['GET b', 'DEL a c * b', 'INCR b'],
    buckets: 600,
    replies: ['1', 3, 1],
    values: [null, '1', null, '1'],
  },
  'a split transaction with a push': {
    lines: ['MULTI', 'DEL c', 'INCR a', 'RPUSH c x', 'EXEC'],
    replies: [...QUEUED, [1, 2, 1]],
    values: ['2', '1', null, '1'],
  },
  'a transaction that is split': {
    lines: ['MULTI', 'INCR a', 'DEL b c', 'INCR d', 'EXEC'],
    replies: [...QUEUED, [2, 2, 2]],
    values: ['2', null, null, '2'],
  },
}

export function* open(stage: Stage, mode: 'split' | 'atomic' = 'split'): Generator<Step, Cast, void> {
  const route = new Route(stage, 0)
  const {master, entry} = route
  const of = (isWanted: (node: number) => boolean): number[] =>
    stage.sim.bucketsInPlay.filter((bucket) => isWanted(stage.nodeOf(stage.map.master[bucket]!)))
  const [a, b] = of((node) => node === master) as [number, number]
  const others = of((node) => node !== master && node !== entry)
  const isApart = (bucket: number): boolean =>
    stage.map.copies(bucket).every((one) => !stage.map.copies(a).includes(one))
  const buckets = {a, b, c: others.find(isApart) ?? others[0]!, d: of((node) => node === entry)[0]!}
  const missing = of(() => true)
    .map((bucket) => `missing${keyOfBucket(bucket)}`)
    .join(' ')
  const named: Cast['named'] = (lines) =>
    lines.map((line) =>
      line.replace(/\b[a-d]\b/g, (letter) => `k${keyOfBucket(buckets[letter as 'a'])}`).replace('*', missing),
    )
  for (const node of stage.sim.running()) node.engine.databases.spreadTransactions = mode
  yield* route.client.call(named(['MSET a 1 b 1 c 1 d 1'])[0]!, 'OK')
  return {route, client: route.client, named, bucketOf: (letter) => buckets[letter]}
}

export function* check({route, named}: Cast, values: readonly Reply[]): Script {
  yield* route.connect(route.replica).call(named(['MGET a b c d'])[0]!, [...values])
}

function* masterLost(stage: Stage, {lines, replies, values}: Case, how: 'dies' | 'is cut from the entry node'): Script {
  const cast = yield* open(stage)
  const {route} = cast
  yield* route.sendAndLoseReplies(...cast.named(lines))
  if (how === 'dies') stage.lose(route.master, 'kill')
  else route.requests.destroy()
  yield* cast.client.expect(...replies)
  yield* check(cast, values)
}

function* senderLoses(stage: Stage, {lines, replies, values}: Case, lost: 'entry' | 'master'): Script {
  const cast = yield* open(stage)
  const {route} = cast
  const sender = new Sender(route)
  yield* sender.connect(route.entry)
  // So it learns the tag.
  sender.send(...cast.named(['GET a']))
  yield* sender.expect('1')
  route.replies.isMute = lost === 'master'
  sender.send(...cast.named(lines))
  yield stage.wait(2 * SETTLE_MS)
  stage.lose(route[lost], 'kill')
  if (lost === 'entry') {
    yield* sender.connect(route.master)
    sender.send()
  }
  yield* sender.expect(...replies.slice(lines[0] === 'MULTI' ? QUEUED.length : 0))
  yield* check(cast, values)
}

/** The second write must not overtake the first by going to the bucket's next master. */
function* moveBetweenWrites(stage: Stage): Script {
  const {route, client, named, bucketOf} = yield* open(stage)
  route.requests.isMute = true
  client.send(...named(['SET a first']))
  stage.move(bucketOf('a'), route.entry)
  yield stage.until('the bucket has moved', () => stage.isServedBy(bucketOf('a'), route.entry))
  client.send(...named(['SET a second']))
  yield stage.wait(SETTLE_MS)
  route.requests.destroy()
  yield* client.expect('OK', 'OK')
  yield* client.call(named(['GET a'])[0]!, 'second')
}

/** The first write does not reach its master. The push behind it waits, and a plain write does not. */
function* pushWaits(stage: Stage, who: 'client' | 'sender', form: 'pipeline' | 'split transaction'): Script {
  const {route, client, named} = yield* open(stage)
  const sender = new Sender(route)
  const producer = who === 'client' ? client : sender
  const worker = route.connect(route.entry)
  const lines = named(['SET a data', 'SET d plain', 'RPUSH c job'])
  yield* sender.connect(route.entry)
  producer.send(...named(['DEL c']))
  yield* producer.expect(1)
  route.requests.isMute = true
  producer.send(...(form === 'pipeline' ? lines : ['MULTI', ...lines, 'EXEC']))
  yield stage.wait(SETTLE_MS)
  worker.send(...named(['GET d', 'LLEN c']))
  yield* worker.expect('plain', 0)
  route.requests.destroy()
  yield* producer.expect(form === 'pipeline' ? 1 : ['OK', 'OK', 1])
  worker.send(...named(['LPOP c 9', 'GET a']))
  yield* worker.expect(['job'], 'data')
}

/** The written bucket is neither the first nor the last of its master's piece. */
function* longReadWaits(stage: Stage): Script {
  const {route, client, named, bucketOf} = yield* open(stage)
  const replica = stage.node(stage.nodeOf(stage.map.copies(bucketOf('b'))[1]!))
  const reader = route.connect(route.master)
  replica.pause()
  route.connect(route.master).send(...named(['SET b 2']))
  yield stage.wait(SETTLE_MS / 4)
  reader.send(...named([`MGET${' a b a'.repeat(4)}`]))
  yield stage.wait(SETTLE_MS / 4)
  yield stage.must('the read waits for the replica', () => reader.replyCount === 0, 0)
  replica.resume()
  yield* reader.expect(Array(4).fill(['1', '2', '1']).flat())
  yield* client.call(named(['GET b'])[0]!, '2')
}

/** The head of the batch is handed back while a write behind it has run. */
function* partlyHandedBack(stage: Stage): Script {
  const cast = yield* open(stage)
  const {route, named, bucketOf} = cast
  const sender = new Sender(route)
  yield* sender.connect(route.entry)
  sender.send(...named(['GET a']))
  yield* sender.expect('1')
  const [from] = stage.map
    .copies(bucketOf('a'))
    .map((slot) => stage.nodeOf(slot))
    .filter((i) => i !== route.master)
  stage.move(bucketOf('a'), from!)
  yield stage.until('the bucket has moved', () => stage.isServedBy(bucketOf('a'), from!))
  yield stage.wait(SETTLE_MS)
  sender.send(...named(['INCR a', 'INCR c']))
  yield* sender.expect(2, 2)
  yield stage.must('its stamp was stale', () => sender.reasons.includes('stale'), 0)
  yield* check(cast, ['2', '1', '2', '1'])
}

/** The database is swapped for an ordinary one between two attempts, of which the first has run. */
function* swapInDoubt(stage: Stage): Script {
  const {route, client, named} = yield* open(stage)
  yield* route.sendAndLoseReplies(...named(['INCR a', 'INCR c']))
  yield* route.connect(route.replica, 1).call('SWAPDB 0 1', 'OK')
  stage.lose(route.master, 'kill')
  yield* client.expect(2, 2)
  yield* route.connect(route.replica, 1).call(named(['MGET a c'])[0]!, ['2', '2'])
  yield* client.call('SWAPDB 0 1', 'OK')
}

/** Requests for an ordinary database are on their way to its master, and then it is the spread one. */
function* swapWhileWaiting(stage: Stage): Script {
  const {route, named} = yield* open(stage)
  const database = [1, 15].find((one) => !stage.isMaster(tagBucket(one), route.entry))!
  const client = route.connect(route.entry, database)
  yield* client.call('SET x 1', 'OK')
  const links = [...route.node(route.entry).links].filter(({expectedId}) => expectedId !== null)
  for (const link of links) link.isMute = true
  client.send(...named(['MGET a c', 'DEL b d', 'DBSIZE', 'INCR a']))
  yield stage.wait(SETTLE_MS)
  yield* route.connect(route.replica).call(`SWAPDB 0 ${database}`, 'OK')
  for (const link of links) link.destroy()
  yield* client.expect(['1', '1'], 2, ERR_SWAPPED, 2)
  yield* client.call(`SWAPDB 0 ${database}`, 'OK')
}

/** After a restart of all nodes, the entry node's old map may name a master that is still reading its disk. */
function* masterStillLoads(stage: Stage): Script {
  const {route, client, named} = yield* open(stage)
  const other = route.connect(route.entry)
  const {engine} = stage.node(route.master)
  engine.isReading = true
  client.send(...named(['MULTI', 'GET a', 'EXEC']))
  other.send(...named(['GET a']))
  yield stage.wait(SETTLE_MS)
  engine.isReading = false
  yield* client.expect('OK', 'QUEUED', ['1'])
  yield* other.expect('1')
}

/** Both nodes still reach the leader, so neither is declared down. */
function* masterOutOfReach(stage: Stage, hasTunnel: boolean): Script {
  const route = new Route(stage, 0)
  const [entry, master] = [0, 1, 2].filter((i) => i !== stage.leader) as [number, number]
  const get = `GET ${keyOfBucket(stage.sim.workload.buckets.find((bucket) => stage.isMaster(bucket, master))!)}`
  const misses = (): boolean => statusOf(stage.node(entry).engine).missesMaster
  const client = route.connect(entry)
  const {network} = stage.sim
  if (hasTunnel) yield* client.call(get, null)
  network.cut(stage.node(entry).id, stage.node(master).id)
  network.cut(stage.node(master).id, stage.node(entry).id)
  client.send(get)
  yield stage.wait(FAILURE_TIMEOUT_MS)
  yield stage.must('the entry node first waits for a failover', () => !misses(), 0)
  yield stage.must('it tells the proxy', misses, FAILURE_TIMEOUT_MS)
  yield stage.wait(2 * DATABASE_PATIENCE_MS)
  yield stage.must('it keeps telling when no request waits any more', misses, 0)
  network.heal()
  yield stage.must('it finds the master again by itself', () => !misses(), DATABASE_PATIENCE_MS)
}

export const spread: readonly Scenario[] = [
  ...[true, false].map((hasTunnel) => ({
    name: `a node reports a master that it ${hasTunnel ? 'no longer reaches' : 'cannot dial'}`,
    options: SPREAD,
    script: (stage: Stage) => masterOutOfReach(stage, hasTunnel),
  })),
  {name: 'forwarded reads wait for a master that still loads', options: SPREAD, script: masterStillLoads},
  {name: 'a bucket of the spread database moves between two writes', options: SPREAD, script: moveBetweenWrites},
  {name: 'a long MGET sees a write that no replica has yet', options: SPREAD, script: longReadWaits},
  {name: 'a sender is handed back a batch of which a part has run', options: SPREAD, script: partlyHandedBack},
  {name: 'the spread database is swapped between two attempts', options: SPREAD, script: swapInDoubt},
  {name: 'a database becomes the spread one while its requests wait', options: SPREAD, script: swapWhileWaiting},
  ...(['client', 'sender'] as const).flatMap((who) =>
    (['pipeline', 'split transaction'] as const).map((form) => ({
      name: `a push in a ${who}'s ${form} to the spread database waits for its data`,
      options: SPREAD,
      script: (stage: Stage) => pushWaits(stage, who, form),
    })),
  ),
  ...Object.entries(CASES).flatMap(([name, one]) => [
    ...(['dies', 'is cut from the entry node'] as const).map((how) => ({
      name: `a master of the spread database ${how} before its reply to ${name} arrives`,
      options: {...SPREAD, buckets: one.buckets ?? SPREAD.buckets},
      script: (stage: Stage) => masterLost(stage, one, how),
    })),
    ...(['entry', 'master'] as const).map((lost) => ({
      name: `a sender loses the ${lost} before the spread database's reply to ${name} arrives`,
      options: {...SPREAD, buckets: one.buckets ?? SPREAD.buckets},
      script: (stage: Stage) => senderLoses(stage, one, lost),
    })),
  ]),
]
