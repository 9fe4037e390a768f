/** Blocking commands keep waiting across a loss, and what was popped reaches the client or goes back. */
import {crc32} from 'node:zlib'
import {describe, expect, test} from 'vitest'
import {Rig} from './rig.ts'

describe('blocking commands', () => {
  const POPPED = '*2|$1|q|$3|job'

  test('one travels alone, and tells the next master how long it has waited', () => {
    const rig = Rig.connected()
    rig.send('BLPOP q 60', 'GET a')
    for (const waitedMs of [0, 10_000, 20_000]) {
      expect(rig.node.got()).toEqual(['RUN', 'BLPOP q 60'])
      expect(rig.node.header).toMatchObject({waitedMs, spentEnd: 0})
      rig.pass(10_000)
      rig.node.die()
      rig.node.greet()
    }
  })

  test('XREAD is sent on as the node has rephrased it', () => {
    const rig = Rig.connected()
    rig.send('XREAD BLOCK 0 STREAMS s $')
    rig.node.got()
    rig.node.handBack(1, {reason: 'unserved', rephrased: Buffer.from('*2\r\n$5\r\nXREAD\r\n$3\r\n5-1\r\n')})
    expect(rig.node.got()).toEqual(['RUN', 'XREAD 5-1'])
  })

  test('an element that comes in the same turn as the EOF goes back', () => {
    const rig = Rig.connected()
    rig.send('BLMPOP 0 1 q LEFT', 'INCR never')
    rig.node.got()
    rig.node.sayBytes(Buffer.from('*2\r\n$1\r\nq\r\n*1\r\n$3\r\njob\r\n'))
    rig.session.ended()
    rig.turn()
    expect(rig.node.got()).toEqual(['RUN', 'LPUSH q job'])
    rig.node.say(':1')
    expect([rig.read(), rig.isClosed, rig.warnings]).toEqual(['', true, []])
  })

  test("an element that only the receipt has goes back under the client's login", () => {
    const rig = Rig.connected()
    rig.exchange('AUTH worker secret')
    rig.send('BRPOP q 0')
    rig.session.closed()
    rig.turn()
    expect(rig.node.state).toBe('half-closed')
    rig.node.die()
    expect(rig.node.greet()).toEqual(['AUTH worker secret'])
    expect([rig.node.got(), rig.node.header.isRecalled]).toEqual([['RUN', 'BRPOP q 0'], true])
    rig.node.say(POPPED)
    expect([rig.node.got(), rig.node.header.isRecalled]).toEqual([['RUN', 'RPUSH q job'], false])
    rig.node.say('-NOPERM no')
    expect([rig.node.state, rig.warnings]).toEqual(['closed', [expect.stringContaining('cannot put back')]])
  })

  test.each(['NOPERM no', 'OOM no'])(
    'after the error %s, the proxy asks the nodes to push the element back',
    (error) => {
      const rig = Rig.attached()
      rig.send('BRPOP q 0')
      rig.node.say('>1|+kv-blocked')
      rig.session.closed()
      rig.turn()
      rig.node.say(POPPED)
      rig.node.greet()
      expect(rig.node.got()).toEqual(['RUN', 'RPUSH q job'])
      rig.node.say(`-${error}`)
      expect(rig.node.got()).toEqual([`KVBATCH PUTBACK t1 ${crc32(`${POPPED.replaceAll('|', '\r\n')}\r\n`)}`])
      rig.node.say('+OK')
      expect([rig.node.state, rig.warnings]).toEqual(['closed', []])
    },
  )

  test('at a stop the client gets what was popped, or else a close', () => {
    for (const isPopped of [true, false]) {
      const rig = Rig.connected()
      rig.send('BLPOP q 0')
      rig.session.drain(false)
      rig.turn()
      if (isPopped) rig.node.say(POPPED)
      else {
        rig.node.die()
        rig.node.greet()
        rig.node.got()
        rig.node.handBack(1, {reason: 'unserved'})
      }
      expect([rig.read(), rig.isClosed]).toEqual([isPopped ? POPPED : '', true])
    }
  })
})
