/** The runs that break a simpler commit protocol (docs/internals/transactions.md). */
import {Players, TRANSFER, scenario} from './players.ts'
import {homeOf} from '../../../../src/record/intent.ts'
import {SETTLE_MS} from './route.ts'
import {AWAY_MS, SERVED_MS} from './words.ts'
import type {InjectedBug} from '../../../../src/base/injected-bugs.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

function* votesEarly(stage: Stage): Script {
  const p = yield* Players.open(stage)
  p.cutReplica(p.other, 'c')
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.wait(SETTLE_MS)
  stage.lose(p.other, 'kill')
  yield* p.cast.client.expect([2, 2])
  yield* p.read('2', '2')
}

function* tellsEarly(stage: Stage): Script {
  const p = yield* Players.open(stage)
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.until('a branch is prepared', () => p.isPrepared(p.replicaOf('c')))
  p.cutReplica(p.home, 'a')
  yield stage.wait(SETTLE_MS)
  stage.lose(p.home, 'kill')
  yield* p.cast.client.expect([2, 2])
  yield* p.read('2', '2')
}

function* forgetsEarly(stage: Stage): Script {
  const p = yield* Players.open(stage)
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.until('the home has decided', () => p.hasDecided(p.home))
  p.cutReplica(p.other, 'c')
  yield stage.wait(3 * SETTLE_MS)
  stage.lose(p.other, 'kill')
  yield* p.cast.client.expect([2, 2])
  yield* p.read('2', '2')
}

function* givesUpAlone(stage: Stage): Script {
  const p = yield* Players.open(stage)
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.until('the home has decided', () => p.hasDecided(p.home))
  p.linkTo(p.other).destroy()
  yield* p.cast.client.expect([2, 2])
  yield* p.read('2', '2')
}

/** The deposed master still believes that it serves the home. A branch with an old map would ask it. */
function* oldMasterAnswers(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const bucket = p.cast.bucketOf('a')
  const successor = p.replicaOf('a')
  stage.lose(p.home, 'pause')
  yield stage.must('another node serves', () => stage.isServedWithout(bucket, [p.home]), SERVED_MS)
  yield stage.wait(AWAY_MS)
  p.cast.client.send(...p.named(TRANSFER))
  yield stage.until('the new master has decided', () => p.hasDecided(successor))
  const master = stage.node(stage.nodeOf(stage.map.master[p.cast.bucketOf('c')]!))
  const home = homeOf(master.engine.keyspace.intents.prepared.get(p.cast.bucketOf('c'))!)
  const answer = stage.node(p.home).engine.commits.outcomes.outcome(home)
  yield stage.must('the old master gives no answer', () => answer === null, 0)
  yield* p.cast.client.expect([2, 2])
}

/** A reader has `c` and waits for `a`, and a writer of both comes in between. */
function* readerKeepsNothing(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const writer = p.cast.route.connect(p.home)
  yield* writer.call(p.named(['MSET a 1 c 1'])[0]!, 'OK')
  p.linkTo(p.home).isStalled = true
  p.cast.client.send(...p.named(['MULTI', 'INCR d', 'GET c', 'GET a', 'EXEC']))
  yield stage.wait(SETTLE_MS)
  writer.send(...p.named(['MSET a 2 c 2']))
  yield stage.wait(SETTLE_MS)
  p.linkTo(p.home).isStalled = false
  yield* writer.expect('OK')
  yield* p.cast.client.expect([2, '1', '1'])
}

/** The scenario that finds each injected bug of the commit protocol. */
export const commitBugs: readonly (readonly [InjectedBug, Scenario])[] = [
  ['votes-early', scenario('a branch fails over before its replica is prepared', votesEarly)],
  ['tells-early', scenario('the home fails over before its replica has the decision', tellsEarly)],
  ['forgets-early', scenario('a branch fails over before its replica has committed', forgetsEarly)],
  ['gives-up-alone', scenario('a branch loses the entry node after its vote', givesUpAlone)],
  ['old-master-answers', scenario("a deposed master is asked about its successor's transaction", oldMasterAnswers)],
  ['reader-keeps-nothing', scenario('a writer comes between the two reads of a transaction', readerKeepsNothing)],
]
