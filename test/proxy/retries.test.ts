/** What a session sends again after a loss or a hand-back, under which header, and when it gives up. */
import {describe, expect, test} from 'vitest'
import {DATABASE_PATIENCE_MS, RECEIPT_MS} from '../../src/constants.ts'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../src/protocol/kvbatch.ts'
import {DOUBT_PATIENCE_MS} from '../../src/proxy/limits.ts'
import {ERR_LOADING} from '../../src/protocol/proxy-talk.ts'
import {Rig} from './rig.ts'

const UNKNOWN = `-${ERR_OUTCOME_UNKNOWN}`
const NO_MASTER = `-${ERR_NO_MASTER}`
/** A state that a later version might add. */
const NO_BATCHES = '+other 3 error'

describe('batches', () => {
  test('the unanswered rest goes to another node under the same number, and later requests wait', () => {
    const rig = Rig.connected()
    const first = rig.node
    rig.send('INCR a', 'GET b', 'INCR c', 'GET d')
    expect(first.got()).toEqual(['RUN', 'INCR a', 'GET b', 'INCR c', 'GET d'])
    first.say(':1')
    rig.send('INCR e')
    expect(first.got()).toEqual([])
    first.sayBytes(Buffer.from('$5\r\nha'))
    first.die()
    expect(rig.node.endpoint).not.toBe(first.endpoint)
    rig.node.greet('+on 9 error')
    expect(rig.node.got()).toEqual(['RUN', 'GET b', 'INCR c', 'GET d'])
    const {session, batch} = first.header
    expect(rig.node.header).toMatchObject({session, batch, attempt: 2, first: 1, end: 4, writeEnd: 3, stamp: 7})
    rig.node.say('$5|hallo', ':2', '$-1')
    expect(rig.read()).toBe(':1|$5|hallo|:2|$-1')
    expect(rig.node.got()).toEqual(['RUN', 'INCR e'])
    expect(rig.node.header).toMatchObject({batch: batch + 1, attempt: 1, stamp: 9})
  })

  test('reads need no header, and a write waits for them', () => {
    const rig = Rig.connected()
    rig.send('GET a', 'INFO')
    rig.send('GET b')
    rig.send('SET a 1')
    expect(rig.node.got()).toEqual(['GET a', 'INFO', 'GET b'])
    rig.node.die()
    rig.node.greet()
    expect(rig.node.got()).toEqual(['GET a', 'INFO', 'GET b'])
    rig.node.say('$-1', '+info', '$-1')
    expect(rig.node.got()).toEqual(['RUN', 'SET a 1'])
  })

  test('a hand-back brings the stamp and the tag of the next batch', () => {
    const rig = Rig.connected()
    rig.send('INCR a', 'INCR b')
    rig.node.got()
    rig.node.handBack(2, {reason: 'unserved', stamp: 12, tag: 5})
    expect(rig.node.got()).toEqual(['RUN', 'INCR a', 'INCR b'])
    expect(rig.node.header).toMatchObject({attempt: 1, stamp: 12, tag: 5})
    expect(rig.read()).toBe('')
  })

  test("a script's error is its reply, whatever it says", () => {
    const rig = Rig.connected()
    for (const error of ['-KVAGAIN 00 back 1 0', '-LOADING no', NO_MASTER, '-ERR Protocol error']) {
      rig.send('EVAL x 0')
      rig.node.say(error)
      expect(rig.read()).toBe(error)
    }
    expect(rig.links).toHaveLength(1)
  })

  test('a node that keeps handing back is left', () => {
    const rig = Rig.connected()
    const first = rig.node
    rig.send('INCR a')
    for (let i = 0; i < 4; i++) {
      expect(first.got()).toEqual(['RUN', 'INCR a'])
      rig.pass(500)
      first.handBack(1, {reason: 'back'})
    }
    rig.pass(100)
    expect(first.state).toBe('closed')
    expect(rig.node.endpoint).not.toBe(first.endpoint)
  })

  test.each(['-LOADING wait', NO_MASTER])('after %s another node is tried', (error) => {
    for (const request of ['GET a', 'INCR a', 'MOVE a 1']) {
      const rig = Rig.connected()
      rig.send(request)
      rig.node.say(error)
      rig.node.greet()
      expect(rig.node.got().at(-1)).toBe(request)
      rig.node.say(':1')
      expect([rig.read(), rig.links.length]).toEqual([':1', 2])
    }
  })

  test('an open transaction is not lost at a node that is still loading', () => {
    const rig = Rig.connected()
    rig.send('MULTI', 'GET a')
    rig.node.say('+OK', '+QUEUED')
    rig.node.die()
    rig.send('EXEC')
    for (const reply of ['-LOADING wait', '+QUEUED']) {
      rig.node.greet()
      expect(rig.node.greet()).toEqual(['MULTI'])
      expect(rig.node.got()).toEqual(['GET a'])
      rig.node.say(reply)
    }
    expect([rig.node.got().at(-1), rig.links.length]).toEqual(['EXEC', 3])
  })

  test.each(['GET a', 'INCR a', 'EVAL x 0'])('a transaction leaves a loading node that refuses %s', (request) => {
    const rig = Rig.connected()
    rig.send('MULTI', request, 'EXEC')
    rig.node.say('+OK', `-${ERR_LOADING}`)
    rig.node.greet()
    expect(rig.node.greet()).toEqual(['MULTI'])
    expect(rig.node.got().filter((line) => line !== 'RUN')).toEqual([request, 'EXEC'])
    rig.node.say('+QUEUED', '*1', ':1')
    expect(rig.read()).toBe('+OK|+QUEUED|*1|:1')
  })

  test('a script that only reads leaves a loading node', () => {
    const rig = Rig.connected()
    rig.send('EVAL_RO x 0')
    rig.node.say(`-${ERR_LOADING}`)
    rig.node.greet()
    expect([rig.read(), rig.node.got()]).toEqual(['', ['EVAL_RO x 0']])
  })

  test('the wait for its turn to dial does not use up the patience', () => {
    const rig = Rig.connected()
    const {handshakes} = rig.nodes
    const other = {wake: () => undefined}
    while (handshakes.mayBegin(other)) handshakes.begin()
    handshakes.forget(other)
    rig.send('INCR a')
    rig.node.die()
    rig.pass(2 * DATABASE_PATIENCE_MS)
    expect([rig.links.length, rig.read()]).toEqual([1, ''])
    handshakes.end()
    rig.turn()
    rig.node.greet()
    expect(rig.node.got()).toEqual(['RUN', 'INCR a'])
  })

  test('a node that the cluster calls down, or that hangs, is left', () => {
    for (const change of [{state: 'down'}, {health: 'silent'}]) {
      const rig = Rig.connected()
      const first = rig.node
      rig.send('INCR a')
      Object.assign(first.endpoint, change)
      rig.pass(10)
      rig.node.greet()
      expect([first.state, rig.node.got(), rig.node.header.attempt]).toEqual(['closed', ['RUN', 'INCR a'], 2])
    }
  })
})

describe('an unknown outcome', () => {
  test.each(['MOVE a 1', 'COPY a b DB 1', 'MIGRATE h 1 k 0 1', 'CONFIG SET a b', 'NOVEL'])(
    '%s is not sent again, and the read behind it is',
    (request) => {
      const rig = Rig.connected()
      rig.send(request, 'GET a', request)
      expect(rig.node.got()).toEqual([request, 'GET a'])
      rig.node.die()
      expect(rig.read()).toBe(UNKNOWN)
      rig.node.greet()
      expect(rig.node.got()).toEqual(['GET a'])
    },
  )

  test.each([
    ['the flag', {onUnknownOutcome: 'close'}, {state: 'on', onUnknownOutcome: 'error'}],
    ['the setting', {}, {state: 'on', onUnknownOutcome: 'close'}],
    ['a migration', {onUnknownOutcome: 'error'}, {state: 'passing', onUnknownOutcome: 'error'}],
  ] as const)('closes the client for %s, also when the node reports it', (_, policy, hello) => {
    for (const isLost of [true, false]) {
      const rig = Rig.connected(policy)
      rig.nodes.hello = {...hello, stamp: 1}
      rig.send('MOVE a 1')
      if (isLost) rig.node.die()
      else rig.node.say(UNKNOWN)
      expect([rig.read(), rig.isClosed]).toEqual(['', true])
    }
  })

  test('without a node, only what may have run is unknown', () => {
    const rig = Rig.connected()
    rig.send('GET a', 'INCR b', 'GET c')
    rig.send('INCR d')
    rig.setHealth('refuses')
    rig.node.die()
    rig.pass(DOUBT_PATIENCE_MS - 100)
    expect(rig.read()).toBe('')
    rig.pass(200)
    expect(rig.read()).toBe([UNKNOWN, UNKNOWN, NO_MASTER, NO_MASTER].join('|'))
    rig.setHealth('answers')
    rig.send('INCR e')
    rig.node.greet()
    expect([rig.node.got(), rig.node.header.attempt]).toEqual([['RUN', 'INCR e'], 1])
  })

  test('a write that may have run gets its reply after an outage that others give up in', () => {
    const rig = Rig.connected()
    rig.send('INCR a')
    rig.setHealth('refuses')
    rig.node.die()
    rig.pass(DATABASE_PATIENCE_MS + 2_000)
    rig.setHealth('answers')
    rig.pass(200)
    rig.node.greet()
    rig.node.say(':1')
    expect(rig.read()).toBe(':1')
  })

  test('time in which the proxy is frozen does not count, until the receipt may be gone', () => {
    for (const frozenMs of [600_000, RECEIPT_MS]) {
      const rig = Rig.connected()
      rig.send('INCR a')
      rig.node.die()
      rig.jump(frozenMs)
      rig.node.greet()
      expect([rig.node.got(), rig.read()]).toEqual(frozenMs < RECEIPT_MS ? [['RUN', 'INCR a'], ''] : [[], UNKNOWN])
    }
  })
})

describe('a cluster that takes no batches', () => {
  test('no write is sent twice', () => {
    const rig = Rig.connected({}, NO_BATCHES)
    rig.send('INCR a', 'INCR b', 'GET c')
    expect(rig.node.got()).toEqual(['INCR a', 'INCR b', 'GET c'])
    rig.node.die()
    rig.node.greet()
    expect([rig.read(), rig.node.got()]).toEqual([`${UNKNOWN}|${UNKNOWN}`, ['GET c']])
  })

  test('a server that does not know KVBATCH gets no request', () => {
    const rig = Rig.connected()
    rig.send('INCR a')
    rig.node.die()
    const other = rig.node
    other.greet("-ERR unknown command 'KVBATCH'")
    expect([rig.read(), other.got()]).toEqual(['', []])
  })

  test('a batch in doubt is not sent without its header', () => {
    const rig = Rig.connected()
    rig.send('INCR a')
    rig.node.die()
    rig.node.greet(NO_BATCHES)
    expect([rig.read(), rig.node.got()]).toEqual([UNKNOWN, []])
  })

  test('batches end with `off`, and begin again when HELLO says so', () => {
    const rig = Rig.connected()
    rig.send('INCR a')
    rig.node.got()
    rig.node.handBack(1, {reason: 'off'})
    expect(rig.node.got()).toEqual(['INCR a'])
    rig.node.say(':1')
    rig.pass(5_000)
    rig.send('INCR a')
    expect(rig.node.greet()).toEqual([])
    expect(rig.node.got()).toEqual(['RUN', 'INCR a'])
  })
})

describe('transactions', () => {
  test('an open one is queued again, behind a MULTI that has succeeded', () => {
    const rig = Rig.connected()
    rig.exchange('MULTI')
    rig.exchange('INCR a', '+QUEUED')
    rig.node.die()
    rig.send('INCR b', 'EXEC')
    rig.node.greet()
    expect(rig.node.got()).toEqual(['MULTI'])
    rig.node.say('+OK')
    expect(rig.node.got()).toEqual(['INCR a'])
    rig.node.say('+QUEUED')
    expect(rig.node.got()).toEqual(['INCR b', 'RUN', 'EXEC'])
    rig.node.say('+QUEUED', '*2|:1|:1')
    expect(rig.read()).toBe('+QUEUED|*2|:1|:1')
  })

  test('a watched one in doubt asks for its receipt', () => {
    const rig = Rig.connected()
    rig.send('WATCH a', 'MULTI', 'INCR a', 'EXEC')
    expect(rig.node.got()).toEqual(['RUN', 'WATCH a'])
    rig.node.say('+OK')
    expect(rig.node.got()).toEqual(['MULTI', 'INCR a', 'RUN', 'EXEC'])
    const {batch, isWatchLost} = rig.node.header
    expect(isWatchLost).toBe(false)
    rig.node.die()
    rig.node.greet()
    expect(rig.node.got()).toEqual(['MULTI'])
    rig.node.say('+OK')
    expect(rig.node.got()).toEqual(['INCR a', 'RUN', 'EXEC'])
    expect(rig.node.header).toMatchObject({batch, attempt: 2, isWatchLost: true})
  })

  test.each(['a loss', 'a hand-back'])('after %s, a watched one that has not run fails', (event) => {
    const rig = Rig.connected()
    rig.exchange('WATCH a')
    rig.exchange('MULTI')
    rig.exchange('INCR a', '+QUEUED')
    if (event === 'a loss') rig.node.die()
    rig.send('EXEC')
    if (event === 'a loss') rig.node.greet()
    else if (rig.node.got().length > 0) rig.node.handBack(1, {reason: 'stale', stamp: 9})
    rig.node.say('+OK')
    rig.node.say('+QUEUED')
    expect(rig.node.got()).toEqual(['MULTI', 'INCR a', 'EXEC ABORT'])
    rig.node.say('-EXECABORT wrong number of arguments')
    expect(rig.read()).toBe('*-1')
  })

  test('one with a refused command stays spoiled on the next node', () => {
    const rig = Rig.connected()
    rig.send('MULTI', 'INCR a', 'INCR', 'EXEC')
    rig.node.say('+OK', '+QUEUED', '-ERR wrong number of arguments')
    rig.node.die()
    rig.node.greet()
    rig.node.say('+OK')
    expect(rig.node.got()).toEqual(['MULTI', 'KVPROXY-REFUSED'])
    rig.node.say('-ERR unknown command')
    rig.read()
    rig.node.say(UNKNOWN)
    expect(rig.read()).toMatch(/^-EXECABORT/)
  })

  test('the settings in one that is answered from its receipt reach the node', () => {
    const rig = Rig.connected()
    rig.send('MULTI', 'SELECT 2', 'INCR a', 'EXEC', 'GET a')
    rig.node.die()
    rig.node.greet()
    rig.node.say('+OK')
    rig.node.say('+QUEUED', '+QUEUED', '*2|+OK|:1')
    expect([rig.node.greet(), rig.node.got()]).toEqual([['SELECT 2'], ['GET a']])
  })

  test('commands behind a refused MULTI are never sent twice', () => {
    const seen = Rig.connected()
    seen.send('MULTI', 'INCR a')
    seen.node.say('-NOPERM no')
    seen.node.die()
    expect(seen.read()).toBe(`-NOPERM no|${UNKNOWN}`)

    const unseen = Rig.connected()
    unseen.send('MULTI', 'INCR a')
    unseen.node.die()
    unseen.node.greet()
    unseen.node.say('-NOPERM no')
    expect([unseen.node.got(), unseen.isClosed]).toEqual([['MULTI'], true])
  })

  test('one that only publishes has no receipt, and is not run again', () => {
    const rig = Rig.connected()
    rig.send('MULTI', 'PUBLISH c m', 'EXEC')
    expect(rig.node.got()).toEqual(['MULTI', 'PUBLISH c m', 'EXEC'])
    rig.node.die()
    rig.node.greet()
    rig.node.say('+OK')
    rig.node.say('+QUEUED', '-EXECABORT')
    expect([rig.node.got().at(-1), rig.read()]).toEqual(['EXEC ABORT', `+OK|+QUEUED|${UNKNOWN}`])
  })

  test('without a node it fails at EXEC, and what was queued meanwhile travels in a batch', () => {
    const rig = Rig.connected()
    rig.setHealth('refuses')
    rig.node.die()
    rig.send('MULTI', 'INCR a', 'EXEC', 'MULTI', 'INCR b')
    rig.pass(DATABASE_PATIENCE_MS + 100)
    expect(rig.read()).toBe(`+OK|+QUEUED|${NO_MASTER}|+OK|+QUEUED`)
    rig.setHealth('answers')
    rig.send('EXEC')
    rig.node.greet()
    rig.node.say('+OK')
    rig.node.say('+QUEUED')
    expect(rig.node.got()).toEqual(['MULTI', 'INCR b', 'RUN', 'EXEC'])
  })
})
