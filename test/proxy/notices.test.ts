/** A session on nodes that send notices: the proxy hides a death and planned work, and nothing else. */
import {describe, expect, test} from 'vitest'
import {DATABASE_PATIENCE_MS, PRESUMED_BLOCKED_MS} from '../../src/constants.ts'
import {DEFAULT_CLIENT_LIMITS} from '../../src/protocol/client-limits.ts'
import {MOVE} from '../../src/protocol/proxy-talk.ts'
import {Rig} from './rig.ts'
import type {Policy} from '../../src/proxy/host.ts'

const HELLO = '+on 7 error'
const SUBSCRIBED = '*3|$9|subscribe|$1|c|:1'
const POPPED = '*2|$1|q|$3|job'
const notice = (text: string): string => `>1|+kv-${text}`
const message = (text: string): string => `*3|$7|message|$1|c|$${text.length}|${text}`
const numbered = (place: string, text: string): string => `${notice(`next ${place}`)}|${message(text)}`

/** Without a proof, the nodes are below feature level 10. */
function subscriber(policy: Partial<Policy> = {}, hasProof = false): Rig {
  const rig = Rig.attached(policy)
  rig.exchange('SUBSCRIBE c', `${notice('at 1:10,2:20')}|${SUBSCRIBED}${hasProof ? `|${notice('proof p')}` : ''}`)
  return rig
}

describe('a close on purpose', () => {
  test('reaches the client, and its blocked request is not sent again', () => {
    const rig = Rig.attached()
    rig.send('BRPOP q 0')
    rig.node.say(notice('blocked'), notice('closed CLIENT KILL'))
    expect([rig.read(), rig.isClosed, rig.links.length]).toEqual(['', true, 1])
  })

  test('reaches a client that is moving to another node', () => {
    const rig = Rig.attached()
    rig.exchange('SELECT 1')
    rig.pass(1_000)
    rig.send('GET a')
    rig.links[0]!.say(notice('closed CLIENT KILL'))
    expect([rig.isClosed, rig.links.map(({state}) => state)]).toEqual([true, ['closed', 'closed']])
  })

  test("the node's timeout closes idle clients, also one that has sent nothing", () => {
    const [silent, idle, blocked, slow] = [new Rig(), Rig.attached(), Rig.attached(), Rig.attached()]
    const rigs = [silent, idle, blocked, slow, subscriber()]
    blocked.send('BRPOP q 0')
    for (const rig of rigs) {
      rig.setStatus({limits: {...DEFAULT_CLIENT_LIMITS, idleMs: 2_000}})
      rig.pass(1_900)
      expect(rig.isClosed).toBe(false)
      if (rig === slow) rig.sendBytes(Buffer.from('*2\r\n'))
      rig.pass(200)
    }
    expect(rigs.map(({isClosed}) => isClosed)).toEqual([true, true, false, false, false])
  })

  test("the node's output limits close a slow subscriber", () => {
    const {hardBytes, softBytes, softMs} = DEFAULT_CLIENT_LIMITS.pubsub
    const [hard, soft] = [subscriber(), subscriber()]
    hard.client.backlogBytes = hardBytes + 1
    hard.node.say(numbered('1 11', 'a'))
    soft.client.backlogBytes = softBytes + 1
    soft.pass(softMs)
    expect([hard.isClosed, hard.read(), soft.isClosed]).toEqual([true, '', false])
    soft.pass(100)
    expect(soft.counts.disconnects.output_limit).toBe(1)
  })

  test('an idle client gets a node again, where CLIENT KILL can find it', () => {
    const rig = Rig.attached()
    rig.exchange('CLIENT SETNAME idle')
    rig.node.die()
    rig.pass(1_000)
    expect(rig.node.greet()).toEqual(['CLIENT SETNAME idle'])
  })
})

describe('publishers', () => {
  test.each(['PUBLISH c m', 'SPUBLISH c m'])('a lost %s is sent again under its name', (request) => {
    const rig = Rig.attached()
    rig.send(request)
    expect(rig.node.got()).toEqual(['KVBATCH MESSAGE t2 1 t2 0', request])
    rig.node.die()
    rig.node.greet()
    expect(rig.node.got()).toEqual(['KVBATCH MESSAGE t2 2 t2 1', request])
    rig.node.say(':3')
    expect(rig.read()).toBe(':3')
  })

  test.each(['dies', 'stops'])('after its idle node %s, a publisher is in its next generation', (end) => {
    const rig = Rig.attached()
    rig.send('PUBLISH c m')
    rig.node.say(':0')
    if (end === 'dies') rig.node.die()
    else rig.node.say(notice('goodbye'))
    rig.send('PUBLISH c m')
    rig.node.greet()
    expect(rig.node.got()[0]).toBe('KVBATCH MESSAGE t4 1 t2 1')
  })

  test.each(['down', 'stopping'] as const)(
    'a publisher that leaves a node which is %s begins a generation',
    (state) => {
      const rig = Rig.attached()
      rig.send('PUBLISH c m')
      rig.node.say(':0')
      rig.pass(1_100)
      rig.node.endpoint.state = state
      rig.send('PUBLISH c m')
      rig.node.greet()
      expect([rig.node.got()[0], rig.counts.moves]).toEqual(['KVBATCH MESSAGE t4 1 t2 1', 1])
    },
  )

  test('a lost transaction that only publishes is sent again', () => {
    const rig = Rig.attached()
    rig.send('MULTI', 'PUBLISH c m', 'EXEC')
    rig.node.die()
    rig.node.greet()
    rig.node.say('+OK')
    expect(rig.node.got()).toEqual(['MULTI', 'PUBLISH c m', 'KVBATCH MESSAGE t2 2 t2 1', 'EXEC'])
  })

  test.each(['connected', 'attached'] as const)(
    'a node without notices gets no repeat, and the client an error: %s',
    (kind) => {
      const rig = Rig[kind]()
      rig.send('PUBLISH c m', 'GET a')
      rig.setStatus({hasNotices: false})
      rig.node.die()
      rig.node.greet()
      expect(rig.node.greet()).not.toContain('PUBLISH c m')
      expect(rig.read()).toMatch(/^-ERR outcome unknown.*\|\+OK$/)
    },
  )

  test('without any node a publisher is closed, as when Redis is down', () => {
    const rig = Rig.attached()
    rig.send('PUBLISH c m')
    rig.setHealth('refuses')
    rig.node.die()
    rig.pass(DATABASE_PATIENCE_MS + 200)
    expect([rig.read(), rig.isClosed]).toEqual(['', true])
  })
})

describe('subscribers', () => {
  test('the next node replays from the cursor, and no message comes twice', () => {
    const rig = subscriber()
    rig.node.say(numbered('1 11 first', 'a'), numbered('2 21', 'b'), notice('next 2 22'))
    rig.node.die()
    expect(rig.node.got().at(-1)).toMatch(/^KVBATCH REPLAY 1:11,2:21 /)
    rig.node.say(HELLO, '+open', notice('at 1:10,2:20,3:9'), SUBSCRIBED, numbered('3 10', 'c'), '+complete')
    rig.node.say(numbered('3 10', 'c'), notice('at 1:10,2:20,3:10'))
    rig.node.say(numbered('2 21', 'b'), numbered('3 11 first', 'a'), numbered('2 22', 'd'))
    expect([rig.read(), rig.counts.gaps]).toEqual([['a', 'b', 'c', 'd'].map(message).join('|'), 1])
  })

  test("a message from a publisher's lost node does not come after one from its next node", () => {
    const rig = subscriber()
    rig.node.say(numbered('1 11 a P 0', 'a'), numbered('2 21 c P 1', 'c'))
    rig.node.say(numbered('1 12 b P 0', 'b'), numbered('1 13 x other 0', 'x'), numbered('2 22 d P 1', 'd'))
    expect([rig.read(), rig.counts.gaps]).toEqual([['a', 'c', 'x', 'd'].map(message).join('|'), 1])
  })

  test('a late original does not stand in for its repeat', () => {
    const rig = subscriber()
    rig.node.say(numbered('2 21 a P 1', 'a'), numbered('1 11 a P 0', 'a'))
    rig.node.say(numbered('1 12 b P 0', 'b'), numbered('2 22 b P 1', 'b'))
    expect(rig.read()).toBe(['a', 'b'].map(message).join('|'))
  })

  test('a late message closes its subscriber under the policy close', () => {
    const rig = subscriber({onMessageGap: 'close'})
    rig.node.say(numbered('2 21 c P 1', 'c'), numbered('1 11 b P 0', 'b'))
    expect([rig.read(), rig.isClosed]).toEqual([message('c'), true])
  })

  test('a message that matches two subscriptions comes for both', () => {
    const rig = subscriber()
    rig.node.say(numbered('1 11 id', 'a'), numbered('1 11 id', 'a'))
    expect(rig.read()).toBe(`${message('a')}|${message('a')}`)
  })

  test.each([
    ['close', 'complete', false],
    ['close', 'gap', true],
    ['resubscribe', 'gap', true],
  ] as const)(
    'in a planned stop with the policy %s, a replay that is %s closes: %s',
    (onMessageGap, replay, closes) => {
      const rig = subscriber({onMessageGap})
      rig.node.say(notice('at 1:15,2:25'), notice('goodbye'))
      expect(rig.node.got().at(-1)).toMatch(/^KVBATCH REPLAY 1:15,2:25 /)
      rig.node.say(HELLO, '+open', SUBSCRIBED, `+${replay}`)
      expect([rig.read(), rig.isClosed, rig.counts.gaps]).toEqual(['', closes, 0])
    },
  )

  test.each(['close', 'resubscribe'] as const)('a gap between two nodes follows the policy %s', (onMessageGap) => {
    const rig = subscriber({onMessageGap})
    rig.node.say(notice('gap'))
    expect([rig.isClosed, rig.counts.gaps]).toEqual([onMessageGap === 'close', 1])
  })

  test('below feature level 10, a subscriber whose node dies is closed', () => {
    const rig = subscriber({onMessageGap: 'close'})
    rig.node.die()
    expect([rig.isClosed, rig.links.length]).toEqual([true, 1])
  })

  test.each([
    [['complete'], false],
    [['gap', 'gap', 'complete'], false],
    [['gap', 'gap', 'gap'], true],
  ])('after its node has died and the next ones answer %j, a subscriber is closed: %s', (replays, isClosed) => {
    const rig = subscriber({onMessageGap: 'close'}, true)
    rig.node.die()
    for (const replay of replays) {
      expect(rig.node.got().at(-1)).toMatch(/^KVBATCH REPLAY 1:10,2:20 \d+ p$/)
      rig.node.say(HELLO, '+open', notice('at 1:99'), SUBSCRIBED, notice('proof new'), `+${replay}`)
    }
    expect([rig.isClosed, rig.counts.gaps]).toEqual([isClosed, Number(isClosed)])
  })

  test('a subscriber leaves a node that is cut off, although the proxy has not heard that it is down', () => {
    const rig = subscriber({onMessageGap: 'close'}, true)
    const {endpoint} = rig.node
    endpoint.status = {...endpoint.status!, isCutOff: true}
    rig.pass(10)
    expect([rig.isClosed, rig.node.endpoint === endpoint]).toEqual([false, false])
  })
})

describe('a planned stop', () => {
  test('a request without a receipt that crosses the close is sent again', () => {
    const rig = Rig.attached()
    rig.send('FLUSHALL')
    rig.node.say(notice('goodbye'))
    rig.node.greet()
    expect([rig.read(), rig.node.got()]).toEqual(['', ['FLUSHALL']])
  })

  test('a blocked pop is known not to have run, also after an earlier failover', () => {
    const rig = Rig.attached()
    rig.send('BRPOP q 0')
    rig.node.die()
    rig.node.greet()
    rig.setHealth('refuses')
    rig.node.say(notice('blocked'), notice('goodbye'))
    rig.pass(DATABASE_PATIENCE_MS + 200)
    expect(rig.read()).toMatch(/^-CLUSTERDOWN/)
  })

  test.each([
    ['says goodbye', (rig: Rig) => rig.node.say(notice('goodbye')), MOVE.withSubscriptions],
    ['dies', (rig: Rig) => rig.node.die(), MOVE.none],
  ])('the next node learns whether it takes over a subscriber, if the last one %s', (_, end, move) => {
    const rig = subscriber()
    end(rig)
    expect(rig.node.got()).toContain(`KVBATCH ATTACH t2 t1 default ${move}`)
  })

  test.each(['resumed', 'open'])('a changed password keeps its login only if the node says %s', (entry) => {
    const rig = Rig.attached()
    rig.exchange('AUTH ann old')
    rig.node.say(notice('goodbye'))
    expect(rig.node.got()).toEqual(['KVBATCH HELLO', 'KVBATCH ATTACH t2 t1 ann 1', 'AUTH ann old'])
    rig.node.say(HELLO, `+${entry}`, '-WRONGPASS no')
    expect(rig.isClosed).toBe(entry !== 'resumed')
  })
})

test('a client from before the password stays on its node when its database moves', () => {
  const rig = Rig.attached()
  rig.exchange('SELECT 1')
  rig.pass(1_000)
  rig.send('GET a')
  rig.node.greet(HELLO, '+locked')
  expect([rig.links.length, rig.links[0]!.got(), rig.isClosed]).toEqual([2, ['GET a'], false])
})

describe('a client that has closed its side', () => {
  test('has its requests run up to the first that blocks', () => {
    const rig = Rig.attached()
    rig.send('BLPOP q 0', 'BLPOP q 0', 'INCR never')
    rig.session.ended()
    rig.node.say(POPPED)
    expect([rig.read(), rig.node.state]).toEqual([POPPED, 'open'])
    rig.node.say(notice('blocked'))
    expect([rig.node.state, rig.node.got().at(-1)]).toEqual(['half-closed', 'BLPOP q 0'])
  })

  test('takes no job after an outage', () => {
    const rig = Rig.attached()
    rig.setHealth('refuses')
    rig.node.die()
    rig.send('BLPOP q 0')
    rig.pass(PRESUMED_BLOCKED_MS + 100)
    rig.setHealth('answers')
    rig.session.ended()
    rig.pass(200)
    expect([rig.isClosed, rig.links.length]).toEqual([true, 1])
  })
})

describe('patience', () => {
  test.each([5_000, 15_000])('a request waits for a master as long as the nodes say: %i ms', (patienceMs) => {
    const rig = Rig.attached()
    rig.setStatus({patienceMs})
    rig.send('INCR a')
    while (rig.counts.noMasterErrors === 0) {
      const [first] = rig.node.got()
      if (first === 'RUN') rig.node.handBack(1, {reason: 'back'})
      else if (first !== undefined) rig.node.say(HELLO, '+open')
      rig.pass(50)
    }
    expect(rig.clock.nowMs).toBeCloseTo(patienceMs, -3)
  })

  test('a slow request is not given up while masters work on it', () => {
    const rig = Rig.attached()
    rig.send('DEL a b')
    for (let i = 0; i < 4; i++) {
      rig.pass(8_000)
      expect(rig.node.got()).toEqual(['RUN', 'DEL a b'])
      rig.node.handBack(1, {reason: 'back', isPartial: true})
    }
    expect([rig.read(), rig.links.length]).toEqual(['', 1])
  })
})

test('a pipeline whose batches the node cuts short is sent in linear size', () => {
  const rig = Rig.attached()
  rig.send(...Array.from({length: 1000}, (_, i) => `LPUSH q${i} a`))
  let sent = 0
  for (let i = 0; i < 1000; i++) {
    const count = rig.node.got().length - 1
    sent += count
    rig.node.say(':1')
    if (count > 1) rig.node.handBack(count - 1, {reason: 'back'})
  }
  expect(sent).toBeLessThan(3000)
  expect([rig.read().split('|').length, rig.counts.retries]).toEqual([1000, 0])
})
