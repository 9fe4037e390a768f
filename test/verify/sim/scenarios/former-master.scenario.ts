/** A master hands a bucket over and then stalls. The requests that it has not handed back must not wait for it. */
import {makeBusy} from '../../../../src/verify/sim/faults/busy.ts'
import {OPTIONS, SHORT, type Case} from './batches.scenario.ts'
import {Route, SETTLE_MS} from './route.ts'
import {Sender} from './sender.ts'
import {SPREAD, check, open} from './spread.scenario.ts'
import {SERVED_MS} from './words.ts'
import type {Restore} from '../../../../src/verify/sim/faults/outages.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'

/** The limit that docs/guarantees.md promises. */
const RESENT_MS = 2_000

/** Moves the bucket to the entry node, and stalls the former master just as the requests of `send` reach it. */
function* moveAndStall(route: Route, bucket: number, send: () => void): Generator<Step, Restore, void> {
  const {stage, requests, entry} = route
  requests.isStalled = true
  send()
  yield stage.wait(SETTLE_MS)
  stage.move(bucket, entry)
  yield stage.until('the bucket has moved', () => stage.isServedBy(bucket, entry))
  const resume = makeBusy(stage.sim, route.node(route.master))
  requests.isStalled = false
  return resume
}

function* throughNode(stage: Stage, one: Case): Script {
  const route = yield* Route.open(stage, one.setup)
  const resume = yield* moveAndStall(route, route.bucket, () => route.client.send(...one.lines))
  yield* route.client.expect(...one.replies)
  resume()
  yield stage.wait(SETTLE_MS)
  yield* route.client.call(...one.check)
}

function* fromOutside(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const sender = new Sender(route)
  yield* sender.connect(route.entry)
  const resume = yield* moveAndStall(route, route.bucket, () => sender.send('MULTI', 'INCR n', 'EXEC'))
  yield* sender.expect([1])
  resume()
  yield stage.wait(SETTLE_MS)
  yield* route.client.call('GET n', '1')
}

/** The master keeps the bucket of `b`, and gets that request twice. */
function* onLane(stage: Stage): Script {
  const cast = yield* open(stage)
  const {route, client, named, bucketOf} = cast
  const send = (): void => client.send(...named(['INCR a', 'INCR b', 'GET a']))
  const resume = yield* moveAndStall(route, bucketOf('a'), send)
  yield stage.must('the moved bucket has answered', () => client.replyCount === 1, RESENT_MS)
  resume()
  yield* client.expect(2, 2, '2')
  yield* check(cast, ['2', '2', '1', '1'])
}

/** MOVE leaves no receipt, so only the former master can tell that it has not run. */
function* unrepeatable(stage: Stage): Script {
  const route = yield* Route.open(stage)
  const send = (): void => route.client.send(`MOVE open ${route.database === 0 ? 1 : 0}`)
  const resume = yield* moveAndStall(route, route.bucket, send)
  yield stage.wait(SERVED_MS)
  resume()
  yield* route.client.expect(1)
}

export const formerMaster: readonly Scenario[] = [
  ...['a pipeline', 'a transaction', 'a blocking pop'].map((name) => ({
    name: `${name} does not wait for a busy former master`,
    options: OPTIONS,
    script: (stage: Stage) => throughNode(stage, SHORT[name]!),
  })),
  {name: "a proxy's batch does not wait for a busy former master", options: OPTIONS, script: fromOutside},
  {name: 'a lane does not wait for a busy former master', options: SPREAD, script: onLane},
  {name: 'MOVE waits for a busy former master', options: OPTIONS, script: unrepeatable},
]
