/** Requests over several buckets meet expiry, other blocked clients and full nodes as they would on one server. */
import {sha1} from '../../../../src/base/native/sha1.ts'
import {ERR_OUT_OF_MEMORY} from '../../../../src/core/execution/context.ts'
import {Players, leftOver, scenario} from './players.ts'
import {SETTLE_MS} from './route.ts'
import {SERVED_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

/** The request reaches the home in time, and the other master when the keys have expired there. */
function* expiresBetween(stage: Stage, line: string | string[], lateMs: number): Script {
  const p = yield* Players.open(stage)
  const {client} = p.cast
  const at = Math.ceil(stage.node(p.entry).engine.now) + 40
  client.send(...p.named([`PEXPIREAT a ${at}`, `PEXPIREAT c ${at}`]))
  yield* client.expect(1, 1)
  const link = p.linkTo(p.other)
  link.isStalled = true
  client.send(...p.named([line]))
  yield stage.wait(lateMs)
  yield* p.cast.route.connect(p.other).call(p.named(['EXISTS c'])[0]!, 0)
  link.isStalled = false
  yield* client.expect(0)
  yield* leftOver(stage)
}

function* oneTimeToLive(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const script = `redis.call('SET', KEYS[1], 1, 'PX', 60000) redis.call('SET', ARGV[1], 1, 'PX', 60000)
    return redis.call('PEXPIRETIME', KEYS[1]) - redis.call('PEXPIRETIME', ARGV[1])`
  const link = p.linkTo(p.other)
  link.isStalled = true
  p.cast.client.send(...p.named([['EVAL', script, '1', 'a', 'c']]))
  yield stage.wait(100)
  link.isStalled = false
  yield* p.cast.client.expect(0)
}

/** The first and the third worker block on two buckets. */
function* inArrivalOrder(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {route, client, named} = p.cast
  yield* client.call(named(['DEL a c'])[0]!, 2)
  const lines = named(['BLPOP a c 0', 'BLPOP c 0', 'BLPOP a c 0', 'BLPOP c 0'])
  const workers = lines.map(() => route.connect(p.entry))
  for (const [i, worker] of workers.entries()) {
    worker.send(lines[i]!)
    yield stage.wait(SETTLE_MS)
  }
  yield stage.must('INFO counts them', () => stage.node(p.entry).engine.commits.blocked.size === 2, 0)
  for (const [i, worker] of workers.entries()) {
    yield* client.call(named([`RPUSH c ${i}`])[0]!, 1)
    yield* worker.expect([named(['c'])[0]!, `${i}`])
  }
}

function* behindFrozen(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {route, client, named} = p.cast
  const [worker, producer] = [route.connect(p.other), route.connect(p.other)]
  yield* client.call(named(['DEL a c'])[0]!, 2)
  client.send(...named(['BLPOP a c 0']))
  yield stage.wait(SETTLE_MS)
  worker.send(...named(['BLPOP c 0']))
  yield stage.wait(SETTLE_MS)
  stage.lose(p.entry, 'pause')
  producer.send(...named(['RPUSH c job']))
  yield stage.must('the later worker has the job', () => worker.replyCount === 1, SERVED_MS)
}

function* swappedWhileBlocked(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {route, client, named} = p.cast
  const other = route.connect(p.entry, 1)
  yield* client.call(named(['DEL a c'])[0]!, 2)
  yield* other.call(named(['RPUSH c job'])[0]!, 1)
  client.send(...named(['BLPOP a c 0']))
  yield stage.wait(SETTLE_MS)
  yield* other.call('SWAPDB 0 1', 'OK')
  yield* client.expect([named(['c'])[0]!, 'job'])
  yield* other.call('SWAPDB 0 1', 'OK')
}

function* loadsItsScript(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const script = "return redis.call('INCR', KEYS[1])"
  p.cast.client.send(...p.named(['MULTI', 'INCR a', ['SCRIPT', 'LOAD', script], `EVALSHA ${sha1(script)} 1 c`, 'EXEC']))
  yield* p.cast.client.expect([2, sha1(script), 2])
}

function* onFullNodes(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {client, named} = p.cast
  const limit = (node: number, bytes: number): void => void (stage.node(node).engine.eviction.maxBytes = bytes)
  const script = `local first, second = redis.pcall('SET', ARGV[1], 5), redis.pcall('SET', ARGV[1], 6)
    return {first.err:sub(1, 3), second.err:sub(1, 3), redis.call('DEL', KEYS[1])}`
  limit(p.other, 1)
  yield* client.call(p.named([['EVAL', script, '1', 'b', 'c']])[0]!, ['OOM', 'OOM', 1])
  yield* client.call(named(['RENAME a c'])[0]!, ERR_OUT_OF_MEMORY)
  limit(p.home, 1)
  yield* client.call(named(['RENAME a c'])[0]!, 'OK')
  for (const node of [p.home, p.other]) limit(node, 0)
  yield* p.read(null, '1')
}

const EXISTS_SCRIPT = ['EVAL', "return redis.call('EXISTS', KEYS[1]) + redis.call('EXISTS', ARGV[1])", '1', 'a', 'c']

export const oneServer: readonly Scenario[] = [
  ...[100, 400].flatMap((ms) => [
    scenario(`keys expire together for a read that is ${ms} ms late`, (stage) =>
      expiresBetween(stage, 'EXISTS a c', ms),
    ),
    scenario(`keys expire together for a DEL that is ${ms} ms late`, (stage) => expiresBetween(stage, 'DEL a c', ms)),
    scenario(`keys expire together for a script that is ${ms} ms late`, (stage) =>
      expiresBetween(stage, EXISTS_SCRIPT, ms),
    ),
  ]),
  scenario('a script gives keys of two masters the same expiry', oneTimeToLive),
  scenario('clients that block on one bucket and on two are served in arrival order', inArrivalOrder),
  scenario('a blocked client is served although the node of an earlier one is frozen', behindFrozen),
  scenario('a client that blocks on two buckets gets the keys that SWAPDB brings', swappedWhileBlocked),
  scenario('a transaction runs the script that it has loaded', loadsItsScript),
  scenario('a script catches OOM, and a full cluster renames', onFullNodes),
]
