/**
 * An acknowledged message reaches every subscriber once although one node fails, and no subscriber is disconnected
 * then. A subscriber that may have missed a message is. test/proxy/messages.test.ts has real processes.
 *
 * @module-tag ci
 * @module-tag scaled
 */
import {describe, expect, test} from 'vitest'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {DATABASES_DEFAULT, FAILURE_TIMEOUT_MS} from '../../../src/constants.ts'
import {HISTORY_BYTES_MAX, HISTORY_MS} from '../../../src/core/execution/pubsub/history.ts'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import {encode} from '../../../src/verify/sim/sim-client.ts'
import {rounds} from '../../support/scale.ts'
import {OPTIONS} from './scenarios/batches.scenario.ts'
import {Line} from './scenarios/sender.ts'
import {AWAY_MS, SERVED_MS} from './scenarios/words.ts'
import {SimProxy, type ProxyClient} from './sim-proxy.ts'
import type {SimulationOptions} from '../../../src/verify/sim/sim-cluster.ts'
import type {Script, Stage} from '../../../src/verify/sim/stage.ts'
import type {StandaloneNode} from '../../../src/verify/sim/standalone/standalone-node.ts'
import type {Reply, Request} from '../../../src/verify/workload/types.ts'

const NODES = [0, 1, 2]
const SUBSCRIBE = ['SUBSCRIBE news', 'SSUBSCRIBE news', 'PSUBSCRIBE __keyevent@*']
const SCRIPT = "redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', 'news', ARGV[1])"
/** Each gives the requests that send one message with this text. */
const WAYS: readonly ((text: string) => (string | Request)[])[] = [
  (text) => [`PUBLISH news ${text}`],
  (text) => [`SPUBLISH news ${text}`],
  (text) => [['EVAL', SCRIPT, '1', 'n', text]],
  (text) => ['MULTI', 'INCR n', `PUBLISH news ${text}`, 'EXEC'],
  (text) => ['MULTI', `PUBLISH news ${text}`, 'EXEC'],
  (text) => [`SADD ${text} member`],
]

function play(script: (stage: Stage) => Script, options: Partial<SimulationOptions> = {}): void {
  const all = {...OPTIONS, nodes: NODES.length, hasSubscribers: true, fsync: 'everysec', ...options} as const
  expect(runScenario({name: 'messages', options: all, script}).violations).toEqual([])
}

/** A client of the node itself. */
function connect(stage: Stage, i: number, ...requests: string[]): Line {
  const line = new Line(stage.node(i) as StandaloneNode, 0)
  for (const request of requests) line.write(encode(request.split(' ')))
  return line
}

function* call(stage: Stage, line: Line, ...request: string[]): Script {
  line.replies.length = 0
  line.write(encode(request))
  yield stage.must(`${request[0]} has its reply`, () => line.replies.length > 0, SERVED_MS)
}

function textsOf({replies}: {replies: readonly Reply[]}): string[] {
  const isMessage = (reply: Reply): boolean => Array.isArray(reply) && (reply[0] as string).endsWith('message')
  return replies.filter(isMessage).map((reply) => (reply as string[]).at(-1)!)
}

function cutBetween({sim}: Stage, a: number, b: number): void {
  sim.network.cut(sim.ids[a]!, sim.ids[b]!)
  sim.network.cut(sim.ids[b]!, sim.ids[a]!)
}

function* heal(stage: Stage): Script {
  stage.restore()
  yield stage.until('the cluster has healed', () => stage.sim.schedule.events % 50 === 0 && stage.unsettled() === null)
}

/** Sends short pipelines of messages through the proxy, in one way. */
class Publisher {
  readonly sent: string[] = []
  isStopped = false
  readonly client: ProxyClient
  #requestCount = 1

  constructor(stage: Stage, proxy: SimProxy, id: number) {
    const databases = [...Array(DATABASES_DEFAULT).keys()].filter((one) =>
      stage.sim.bucketsInPlay.includes(tagBucket(one)),
    )
    this.client = proxy.client(`SELECT ${databases[id % databases.length]}`)
    const next = (): string => this.sent[this.sent.push(`${id}:${this.sent.length}`) - 1]!
    const work = (): void => {
      if (this.isStopped) return
      const requests = this.isAnswered ? [next(), next()].flatMap(WAYS[id % WAYS.length]!) : []
      this.#requestCount += requests.length
      if (requests.length > 0) this.client.send(...requests)
      stage.sim.schedule.after(30 + id, work)
    }
    work()
  }

  get isAnswered(): boolean {
    return this.client.replies.length === this.#requestCount
  }
}

/** Each makes a node fail. Before the last, some of the node's last packets reach only one of its peers. */
const FAULTS: Readonly<Record<string, (stage: Stage, i: number) => Script>> = {
  *dies(stage, i) {
    stage.lose(i, 'kill')
    yield stage.wait(AWAY_MS)
  },
  *hangs(stage, i) {
    stage.lose(i, 'pause')
    yield stage.wait(AWAY_MS)
  },
  *'is cut off'(stage, i) {
    stage.lose(i, 'cut')
    yield stage.wait(AWAY_MS)
  },
  *'dies while it sends'(stage, i) {
    stage.sim.network.cut(stage.sim.ids[i]!, stage.sim.ids[(i + 1) % NODES.length]!)
    yield stage.wait(40)
    yield* FAULTS.dies!(stage, i)
  },
}

describe('behind the proxy', () => {
  const cases = Object.keys(FAULTS).map((fault) => [fault, rounds(1, 2)] as const)
  test.each(cases)('each message comes once when a node %s, seed %i', (fault, seed) => {
    play(
      function* (stage) {
        const proxy = new SimProxy(stage)
        const admin = proxy.client('CONFIG SET notify-keyspace-events Es')
        const subscribers = NODES.map(() => proxy.client(...SUBSCRIBE))
        yield stage.wait(300)
        const publishers = Array.from({length: rounds(1, 2) * WAYS.length}, (_, id) => new Publisher(stage, proxy, id))
        for (const i of NODES) {
          yield stage.wait(100 + 7 * seed)
          yield* FAULTS[fault]!(stage, i)
          yield* heal(stage)
        }
        for (const publisher of publishers) publisher.isStopped = true
        yield stage.must('all is acknowledged', () => publishers.every(({isAnswered}) => isAnswered), SERVED_MS)
        yield stage.wait(500)
        const errors = publishers.flatMap(({client}) => client.replies.filter((one) => /^[A-Z]+ /.test(String(one))))
        expect([admin.replies, errors, proxy.counts.gaps]).toEqual([['OK'], [], 0])
        expect(proxy.counts.losses).toBeGreaterThan(0)
        for (const texts of subscribers.map(textsOf))
          expect(publishers.map((_, id) => texts.filter((text) => text.startsWith(`${id}:`)))).toEqual(
            publishers.map(({sent}) => sent),
          )
      },
      {seed},
    )
  })

  test('the subscriber of a quiet channel stays, although other messages have left the history', () => {
    play(function* (stage) {
      const proxy = new SimProxy(stage)
      const subscribers = NODES.map(() => proxy.client('SUBSCRIBE quiet'))
      yield stage.wait(300)
      const publisher = connect(stage, 1)
      for (let i = 0; i < 10; i++) yield* call(stage, publisher, 'PUBLISH', 'loud', 'x'.repeat(HISTORY_BYTES_MAX / 8))
      yield* FAULTS.dies!(stage, 0)
      yield* call(stage, publisher, 'PUBLISH', 'quiet', 'at last')
      yield stage.wait(10)
      expect(subscribers.map(textsOf)).toEqual(NODES.map(() => ['at last']))
    })
  })

  test('subscribers are disconnected when all nodes die', () => {
    play(function* (stage) {
      const subscriber = new SimProxy(stage).client('SUBSCRIBE news')
      yield stage.wait(1_000)
      for (const i of NODES) stage.lose(i, 'kill')
      stage.restore()
      yield stage.must('the subscriber is disconnected', () => subscriber.isClosed, SERVED_MS)
    })
  })
})

describe('on a node', () => {
  test('a subscriber gets the messages of a node that its own cannot reach, and publishers wait only once', () => {
    play(function* (stage) {
      const [from, to] = NODES.filter((i) => i !== stage.leader) as [number, number]
      const [subscriber, publisher] = [connect(stage, to, 'SUBSCRIBE news'), connect(stage, from)]
      cutBetween(stage, from, to)
      const beganAt = stage.now
      for (const text of 'abcdef') yield* call(stage, publisher, 'PUBLISH', 'news', text)
      expect(stage.now - beganAt).toBeLessThan(FAILURE_TIMEOUT_MS + 100)
      yield stage.must('they arrive', () => textsOf(subscriber).join('') === 'abcdef', 500)
    })
  })

  test('a subscriber gets every message in order although packets are lost, doubled and swapped', () => {
    play(function* (stage) {
      const subscribers = NODES.map((i) => connect(stage, i, 'SUBSCRIBE news'))
      const [publisher, {network}] = [connect(stage, 0), stage.sim]
      const texts = Array.from({length: 300}, (_, i) => String(i))
      network.faults = {...network.faults, loss: 0.05, duplicate: 0.05, slow: 0.1, slowDelay: 20}
      for (const text of texts) {
        publisher.write(encode(['PUBLISH', 'news', text]))
        yield stage.wait(3)
      }
      yield stage.must('all is acknowledged', () => publisher.replies.length === texts.length, SERVED_MS)
      expect(subscribers.map(textsOf)).toEqual(NODES.map(() => texts))
    })
  })

  test('an acknowledged message comes before a later SUBSCRIBE or UNSUBSCRIBE on a slow node', () => {
    play(function* (stage) {
      const [leaver, publisher] = [connect(stage, 1, 'SUBSCRIBE news'), connect(stage, 0)]
      stage.sim.network.delays.set(stage.sim.ids[1]!, {fromMs: 0, toMs: 30})
      yield* call(stage, publisher, 'PUBLISH', 'news', 'a')
      leaver.write(encode(['UNSUBSCRIBE']))
      const newcomer = connect(stage, 1, 'SUBSCRIBE news')
      yield stage.wait(100)
      expect([textsOf(leaver), textsOf(newcomer)]).toEqual([['a'], []])
    })
  })

  test('a node that is cut off acknowledges no message, and disconnects its publisher', () => {
    play(function* (stage) {
      stage.lose(0, 'cut')
      const publisher = connect(stage, 0, 'PUBLISH news a')
      yield stage.must('the publisher is disconnected', () => publisher.isDestroyed, 2 * SERVED_MS)
      expect(publisher.replies).toEqual([])
    })
  })

  test.each([
    ['catches up', 1, false],
    ['is disconnected if the history has run out', HISTORY_BYTES_MAX / 2, true],
  ])('the subscriber of a node that was cut off %s', (_, bytes, isClosed) => {
    play(function* (stage) {
      const [subscriber, publisher] = [connect(stage, 0, 'SUBSCRIBE news'), connect(stage, 1)]
      yield* FAULTS['is cut off']!(stage, 0)
      yield* call(stage, publisher, 'PUBLISH', 'news', 'a')
      for (let i = 0; i < 2; i++) yield* call(stage, publisher, 'PUBLISH', 'other', 'x'.repeat(bytes))
      yield* heal(stage)
      yield stage.wait(SERVED_MS)
      expect([subscriber.isDestroyed, textsOf(subscriber)]).toEqual([isClosed, isClosed ? [] : ['a']])
    })
  })

  test.each(['all nodes', 'the leader'])(
    'a user who is deleted while cut off from %s gets no later message',
    (whom) => {
      play(function* (stage) {
        const [away, other] = NODES.filter((i) => i !== stage.leader) as [number, number]
        const admin = connect(stage, other)
        yield* call(stage, admin, ...'ACL SETUSER u on nopass &* +subscribe'.split(' '))
        const subscriber = connect(stage, away, 'AUTH u any', 'SUBSCRIBE news')
        if (whom === 'all nodes') stage.lose(away, 'cut')
        else cutBetween(stage, away, stage.leader)
        yield stage.wait(AWAY_MS)
        yield* call(stage, admin, 'PUBLISH', 'news', 'before')
        yield stage.wait(500)
        const texts = textsOf(subscriber)
        expect(texts).toEqual(whom === 'all nodes' ? [] : ['before'])
        yield* call(stage, admin, 'ACL', 'DELUSER', 'u')
        yield* call(stage, admin, 'PUBLISH', 'news', 'after')
        yield stage.wait(500)
        yield* heal(stage)
        expect([subscriber.isDestroyed, textsOf(subscriber)]).toEqual([true, texts])
      })
    },
  )

  test('a subscriber stays if a node joins while another is cut off with messages that nobody else has', () => {
    play(function* (stage) {
      const [away, other] = NODES.filter((i) => i !== stage.leader) as [number, number]
      const subscriber = connect(stage, other, 'SUBSCRIBE news')
      yield stage.wait(100)
      for (const i of [other, stage.leader]) cutBetween(stage, away, i)
      connect(stage, away, 'PUBLISH news a')
      yield stage.wait(AWAY_MS)
      stage.begin(NODES.length)
      yield stage.wait(6_000)
      yield* heal(stage)
      yield stage.wait(SERVED_MS)
      expect([subscriber.isDestroyed, textsOf(subscriber)]).toEqual([false, ['a']])
    })
  })

  test('a subscriber is disconnected if the two nodes that had a message have died', () => {
    play(function* (stage) {
      const subscriber = connect(stage, 0, 'SUBSCRIBE news')
      yield* FAULTS['is cut off']!(stage, 0)
      yield* call(stage, connect(stage, 1), 'PUBLISH', 'news', 'a')
      for (const i of [1, 2]) stage.lose(i, 'kill')
      yield* heal(stage)
      yield stage.must('the subscriber is disconnected', () => subscriber.isDestroyed, SERVED_MS)
    })
  })

  test('a subscriber is disconnected if its node stays cut off', () => {
    play(function* (stage) {
      const subscriber = connect(stage, 0, 'SUBSCRIBE news')
      yield stage.wait(100)
      stage.lose(0, 'cut')
      yield stage.must('the subscriber is disconnected', () => subscriber.isDestroyed, HISTORY_MS + 1_000)
    })
  })

  test('a replay has nothing from before its subscription, whatever the client claims', () => {
    play(function* (stage) {
      const [admin, node] = [connect(stage, 0), stage.node(1) as StandaloneNode]
      const attach = (name: string, channel: string): Line =>
        connect(stage, 1, `KVBATCH ATTACH ${name.repeat(16)} none u 0`, 'AUTH u any', `SUBSCRIBE ${channel}`)
      const proofOf = ({replies}: Line): string =>
        String(replies.findLast((reply) => String(reply).startsWith('kv-proof'))).slice('kv-proof '.length)
      yield* call(stage, admin, ...'ACL SETUSER u on nopass &* +subscribe'.split(' '))
      const proofOfOther = proofOf(attach('a', 'other'))
      yield* call(stage, admin, 'PUBLISH', 'news', 'before')
      const proof = proofOf(attach('b', 'news'))
      yield* call(stage, admin, 'PUBLISH', 'news', 'after')
      const start = Array.from(node.engine.relay!.cursor.keys(), (origin) => `${origin}:0`).join()
      const got: string[][] = []
      for (const claim of [[], [proofOfOther], [`${proof.split(' ')[0]} ${start}`], [proof]]) {
        const client = attach('c', 'news')
        yield* call(stage, client, 'KVBATCH', 'REPLAY', start, String(HISTORY_MS), ...claim)
        got.push([client.replies[0] as string, ...textsOf(client)])
      }
      expect(got).toEqual([['gap'], ['gap'], ['gap'], ['complete', 'after']])
    })
  })
})
