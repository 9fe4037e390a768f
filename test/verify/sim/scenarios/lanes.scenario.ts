/**
 * The hard runs of lanes. spread.scenario.ts names the keys, and has the runs in which a master dies under a pipeline.
 */
import {SETTLE_MS} from './route.ts'
import {SPREAD, check, open} from './spread.scenario.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const MEMBERS = Array.from({length: 3_000}, (_, i) => `m${i}`)

/** The repeated read must see neither the write behind it nor the other client's. */
function* clientsLoseMaster(stage: Stage): Script {
  const cast = yield* open(stage)
  const {route, client, named} = cast
  const other = route.connect(route.entry)
  yield* route.sendAndLoseReplies(...named(['GET a', 'INCR b', 'INCR d', 'INCR a']))
  other.send(...named(['INCRBY a 10', 'INCRBY c 10']))
  yield stage.wait(SETTLE_MS)
  stage.lose(route.master, 'kill')
  yield* client.expect('1', 2, 2, 2)
  yield* other.expect(12, 11)
  yield* check(cast, ['12', '2', '11', '2'])
}

function* ownReplies(stage: Stage): Script {
  const {route, named} = yield* open(stage)
  const clients = Array.from({length: 8}, () => route.connect(route.entry))
  for (const [i, client] of clients.entries()) client.send(...named([`INCRBY a:${i} ${i}`]))
  for (const [i, client] of clients.entries()) yield* client.expect(i)
}

/** The first attempt arrives when the second has run, and another client has written since. */
function* lateOriginal(stage: Stage): Script {
  const cast = yield* open(stage)
  const {route, client, named, bucketOf} = cast
  const link = route.requests
  link.isStalled = true
  client.send(...named(['SET a mine']))
  stage.move(bucketOf('a'), route.entry)
  yield stage.until('the bucket has moved', () => stage.isServedBy(bucketOf('a'), route.entry))
  // A new tunnel would make the master close the old one.
  route.node(route.entry).tunnels.left(Object.assign(link, {destroyUnlessEnding: () => undefined}))
  yield* client.expect('OK')
  yield* client.call(named(['SET a later'])[0]!, 'OK')
  stage.move(bucketOf('a'), route.master)
  yield stage.until('the bucket is back', () => stage.isServedBy(bucketOf('a'), route.master))
  yield stage.until('the old tunnel is still open', () => !link.far.isOver, 0)
  link.isStalled = false
  yield stage.wait(SETTLE_MS)
  link.destroy()
  yield* check(cast, ['later', '1', '1', '1'])
}

function* oneBucketMoves(stage: Stage): Script {
  const cast = yield* open(stage)
  const {route, client, named, bucketOf} = cast
  route.requests.isStalled = true
  client.send(...named(['INCR a', 'INCR b', 'GET a', 'INCR d', 'INCR a', 'INCR b']))
  yield stage.wait(SETTLE_MS)
  stage.move(bucketOf('a'), route.entry)
  yield stage.until('the bucket has moved', () => stage.isServedBy(bucketOf('a'), route.entry))
  route.requests.isStalled = false
  yield* client.expect(2, 2, '2', 2, 3, 3)
  yield* check(cast, ['3', '3', '1', '2'])
}

function* othersGoOn(stage: Stage, slow: 'bucket' | 'replica'): Script {
  const {route, client, named, bucketOf} = yield* open(stage)
  const {parking} = stage.node(route.master).engine
  const replica = stage.nodeOf(stage.map.copies(bucketOf('a'))[1]!)
  const entry = [route.entry, stage.leader].find((i) => i !== replica)!
  const [writer, reader] = [route.connect(entry), route.connect(entry)]
  yield* reader.call(named(['GET b'])[0]!, '1')
  if (slow === 'bucket') parking.park(bucketOf('a'))
  else stage.node(replica).pause()
  writer.send(...named(['INCR a']))
  reader.send(...named(['GET b']))
  yield stage.wait(SETTLE_MS / 2)
  yield stage.must('only the writer waits', () => writer.replyCount === 0 && reader.replyCount === 1, 0)
  if (slow === 'bucket') parking.unpark(bucketOf('a'))
  else stage.node(replica).resume()
  yield* writer.expect(2)
  yield* client.call(named(['GET a'])[0]!, '2')
}

function* localWriteWaits(stage: Stage): Script {
  const {route, client, named, bucketOf} = yield* open(stage)
  const replica = stage.nodeOf(stage.map.copies(bucketOf('d'))[1]!)
  stage.node(replica).pause()
  client.send(...named([replica === route.master ? 'GET c' : 'GET a', 'INCR d']))
  yield stage.wait(SETTLE_MS / 2)
  yield stage.must('the write is not confirmed', () => client.replyCount < 2, 0)
  stage.node(replica).resume()
  yield* client.expect('1', 2)
}

function* jobsKeepPlaces(stage: Stage): Script {
  const {route, client, named} = yield* open(stage)
  const members = MEMBERS.join(' ')
  client.send(...named(['DEL b d', `RPUSH b ${members}`, `RPUSH d ${members}`]))
  yield* client.expect(MEMBERS.length, MEMBERS.length)
  for (const i of [route.master, route.entry]) stage.node(i).engine.firstStepBudget = 1
  yield* route.sendAndLoseReplies(...named(['INCR a', 'LPOP b 2999', 'LRANGE d 0 -1', 'INCR c', 'LLEN b']))
  route.requests.destroy()
  yield* client.expect(2, MEMBERS.slice(0, -1), MEMBERS, 2, 1)
}

export const lanes: readonly Scenario[] = Object.entries({
  'a master dies under the lanes of two clients': clientsLoseMaster,
  'clients that share a tunnel get their own replies': ownReplies,
  "a lane's write arrives after its second attempt": lateOriginal,
  'one bucket of a lane moves away': oneBucketMoves,
  "a parked bucket does not stall the other clients' lanes": (stage: Stage) => othersGoOn(stage, 'bucket'),
  "a slow replica does not stall the other clients' lanes": (stage: Stage) => othersGoOn(stage, 'replica'),
  'a write that runs in place behind a lane waits for its replica': localWriteWaits,
  'jobs on a lane and in place keep their places among the replies': jobsKeepPlaces,
}).map(([name, script]) => ({name, options: SPREAD, script}))
