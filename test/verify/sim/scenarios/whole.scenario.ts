/** Commands about the whole spread database see one moment, and a flush happens in all buckets or in none. */
import {Players, leftOver, scenario} from './players.ts'
import {SETTLE_MS} from './route.ts'
import {SERVED_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

function* amongRenames(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {route, client, named} = p.cast
  const renamer = route.connect(p.other)
  yield* client.call(named(['DEL b c d'])[0]!, 3)
  for (let i = 0; i < 100; i++) renamer.send(...named(['RENAME a c', 'RENAME c a']))
  for (let i = 0; i < 10; i++) yield* client.call('DBSIZE', 1)
  yield stage.until('the key was being renamed all the time', () => renamer.replyCount < 200, 0)
  yield* renamer.expect('OK')
}

function* flushMeetsKill(stage: Stage, lost: 'other' | 'entry', isDecided: boolean): Script {
  const p = yield* Players.open(stage)
  const hasDecided = (): boolean =>
    stage.sim.running().filter(({engine}) => engine.keyspace.intents.decisions.size > 0).length > 1
  p.cast.client.send('FLUSHDB')
  yield stage.until('the flush is under way', () => (isDecided ? hasDecided() : p.isPrepared(p.other)))
  stage.lose(p[lost], 'kill')
  if (lost === 'other') yield* p.cast.client.expect('OK')
  yield* leftOver(stage)
  const isFlushed = isDecided || lost === 'other'
  yield* p.cast.route.connect(p.home).call('DBSIZE', isFlushed ? 0 : 4)
}

/** The transaction's driver hears no vote, so its buckets stay held. */
function* behindHold(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {route, client, named} = p.cast
  const [counter, writer] = [route.connect(p.home), route.connect(p.home)]
  const link = p.linkTo(p.other)
  link.far.isStalled = true
  client.send(...p.named(['MULTI', 'INCR d', 'DEL c', 'EXEC']))
  yield stage.until('the bucket is held', () => p.isPrepared(p.other))
  counter.send('DBSIZE')
  yield stage.wait(SETTLE_MS)
  writer.send(...named(['INCR b']))
  yield stage.must('other buckets go on', () => writer.replyCount === 1, SERVED_MS)
  yield stage.until('the count still waits', () => counter.replyCount === 0, 0)
  link.far.isStalled = false
  yield* counter.expect(3)
}

function* manyAtOnce(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const clients = Array.from({length: 21}, (_, i) => p.cast.route.connect([p.entry, p.home, p.other][i % 3]!))
  for (const client of clients) {
    client.send('DBSIZE')
    yield stage.wait(1)
  }
  for (const client of clients) yield* client.expect(4)
  const retries = stage.sim.running().reduce((sum, {engine}) => sum + engine.commits.counts.retries, 0)
  yield stage.must(`few have given way, not ${retries}`, () => retries < clients.length, 0)
}

export const whole: readonly Scenario[] = [
  scenario('DBSIZE counts a key once while it is renamed', amongRenames),
  scenario('many clients send DBSIZE at once', manyAtOnce),
  scenario('DBSIZE lets other buckets go on while it waits for one', behindHold),
  ...(['other', 'entry'] as const).flatMap((lost) =>
    [false, true].map((isDecided) =>
      scenario(`the ${lost} node of FLUSHDB is killed ${isDecided ? 'after' : 'before'} the decision`, (stage) =>
        flushMeetsKill(stage, lost, isDecided),
      ),
    ),
  ),
]
