/** What a session keeps of its client's connection, what it answers itself, and how it bounds its memory. */
import {readFileSync} from 'node:fs'
import {describe, expect, test} from 'vitest'
import {DATABASE_PATIENCE_MS, UNREAD_REPLY_BYTES_MAX} from '../../src/constants.ts'
import {KEPT_REPLY_BYTES_MAX, STALL_MS, UNREAD_BYTES_MAX} from '../../src/proxy/limits.ts'
import {KIND_TABLE_FILE, kindTableFile} from '../docs/kind-table.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {encodeCommand} from '../support/raw-connection.ts'
import {Rig} from './rig.ts'

const INVALIDATE_ALL = '>2|$10|invalidate|_'

/** What the next node is told. */
function repeated(rig: Rig): string[] {
  rig.node.die()
  rig.send('PING')
  return rig.node.greet()
}

function confirmation(word: string, channel: string, count: number, type = '*'): string {
  return `${type}3|$${word.length}|${word}|$${channel.length}|${channel}|:${count}`
}

test('the table of commands is what `npm run docs` makes', () => {
  expect(readFileSync(REPO_ROOT + KIND_TABLE_FILE, 'utf8')).toBe(kindTableFile())
})

describe('settings', () => {
  test('those that have succeeded are repeated, the login first', () => {
    const rig = Rig.connected()
    rig.exchange('CLIENT SETINFO LIB-NAME lib')
    rig.exchange('hello 3 auth ann one setname job', '%0')
    rig.exchange('AUTH bob wrong', '-WRONGPASS no')
    rig.exchange('SELECT 3')
    rig.exchange('SELECT 99', '-ERR DB index is out of range')
    rig.exchange('CLIENT NO-TOUCH ON')
    rig.exchange('CLIENT NO-TOUCH OFF')
    expect(repeated(rig)).toEqual([
      'AUTH ann one',
      'HELLO 3 SETNAME job',
      'SELECT 3',
      'CLIENT SETINFO LIB-NAME lib',
      'CLIENT NO-TOUCH OFF',
    ])
  })

  test('RESET clears them', () => {
    const rig = Rig.connected()
    rig.exchange('AUTH secret')
    rig.exchange('RESET', '+RESET')
    expect(repeated(rig)).toEqual([])
  })

  test('those in a transaction count when EXEC has run them', () => {
    const rig = Rig.connected()
    rig.send('MULTI', 'MGET a b', 'SELECT 2', 'SELECT 99', 'EXEC', 'MULTI', 'SELECT 4', 'DISCARD')
    rig.node.say('+OK', '+QUEUED', '+QUEUED', '+QUEUED', '*3|*2|$-1|$1|-|+OK|-ERR range')
    rig.node.say('+OK', '+QUEUED', '+OK')
    expect(repeated(rig)).toEqual(['SELECT 2'])
  })

  test('if the login fails on the next node, nothing is sent and the client is closed', () => {
    const rig = Rig.connected()
    rig.exchange('AUTH ann old')
    rig.send('INCR a')
    rig.node.die()
    rig.node.say('+on 7 error', '-WRONGPASS no')
    expect([rig.node.got(), rig.read(), rig.isClosed]).toEqual([['KVBATCH HELLO', 'AUTH ann old'], '', true])
  })

  test('a client whose SELECT finds no node is closed before its next request', () => {
    const rig = new Rig()
    rig.setHealth('refuses')
    rig.send('SELECT 1')
    rig.pass(DATABASE_PATIENCE_MS + 100)
    expect([rig.read(), rig.isClosed]).toEqual([expect.stringMatching(/^-CLUSTERDOWN/), true])
  })

  test("the proxy's certificate logs no client in", () => {
    const rig = new Rig({hasCertificate: true})
    rig.send('GET a')
    expect(rig.node.got()[0]).toBe('RESET')
  })
})

describe('moves', () => {
  test("a session follows its database's master when it has kept the database for a second", () => {
    const rig = Rig.connected()
    rig.exchange('SELECT 1')
    rig.exchange('GET a', '$-1')
    expect(rig.links).toHaveLength(1)
    rig.pass(1_000)
    rig.send('GET a')
    expect(rig.node.greet()).toEqual(['SELECT 1'])
    expect([rig.node.endpoint.name, rig.node.got(), rig.links[0]!.state]).toEqual(['kv:2', ['GET a'], 'closed'])
  })

  test.each(['WATCH a', 'MULTI', 'CLIENT TRACKING ON', 'CLIENT ID', 'MONITOR'])('it stays after %s', (request) => {
    const rig = Rig.connected()
    rig.exchange('SELECT 1')
    rig.exchange(request)
    rig.pass(2_000)
    rig.send('GET a')
    expect(rig.links).toHaveLength(1)
  })

  test('it keeps its connection if its password is no longer good', () => {
    const rig = Rig.connected()
    const first = rig.node
    rig.exchange('AUTH old')
    first.endpoint.state = 'stopping'
    rig.pass(1_000)
    rig.send('GET a')
    rig.node.say('+on 7 error', '-WRONGPASS no')
    expect([rig.links.length, first.got(), rig.isClosed]).toEqual([2, ['GET a'], false])
  })
})

describe('messages', () => {
  test.each([
    ['MONITOR', '+OK', 'resubscribe'],
    ['SUBSCRIBE __redis__:invalidate', confirmation('subscribe', '__redis__:invalidate', 1), 'resubscribe'],
    ['SUBSCRIBE a', confirmation('subscribe', 'a', 1), 'close'],
  ] as const)('a client that must learn of a gap is closed after a loss: %s', (request, reply, onMessageGap) => {
    const rig = Rig.connected({onMessageGap})
    rig.exchange(request, reply)
    rig.node.die()
    expect(rig.isClosed).toBe(true)
  })

  test.each(['*', '>'])('a subscriber with messages of type %s is subscribed again, and sees only messages', (type) => {
    const rig = Rig.connected()
    const login = type === '>' ? ['HELLO 3'] : []
    if (type === '>') rig.exchange('HELLO 3', '%0')
    rig.send('SUBSCRIBE a b', 'PSUBSCRIBE p', 'UNSUBSCRIBE a')
    rig.node.say(confirmation('subscribe', 'a', 1, type), confirmation('subscribe', 'b', 2, type))
    rig.node.say(confirmation('psubscribe', 'p', 3, type), confirmation('unsubscribe', 'a', 2, type))
    rig.read()
    rig.node.die()
    expect(rig.node.got()).toEqual(['KVBATCH HELLO', ...login, 'subscribe b', 'psubscribe p'])
    const message = `${type}3|$7|message|$1|b|$2|hi`
    rig.node.say('+on 7 error', ...login.map(() => '%0'), confirmation('subscribe', 'b', 1, type), message)
    rig.node.say(confirmation('psubscribe', 'p', 2, type), message)
    expect([rig.read(), rig.isClosed]).toEqual([`${message}|${message}`, false])
    rig.send('INCR n')
    expect(rig.node.got()).toEqual(type === '>' ? ['RUN', 'INCR n'] : ['INCR n'])
  })

  test.each(['*', '>'])('replies stay paired among messages of type %s, and batches go on afterwards', (type) => {
    const rig = Rig.connected()
    if (type === '>') rig.exchange('HELLO 3', '%0')
    rig.send('SUBSCRIBE a b', 'PSUBSCRIBE p', 'PING', 'UNSUBSCRIBE', 'PUNSUBSCRIBE', 'INCR n')
    const frames = [
      confirmation('subscribe', 'a', 1, type),
      `${type}3|$7|message|$1|a|$2|:0`,
      confirmation('subscribe', 'b', 2, type),
      confirmation('psubscribe', 'p', 3, type),
      type === '>' ? '+PONG' : '*2|$4|pong|$0|',
      confirmation('unsubscribe', 'a', 2, type),
      confirmation('unsubscribe', 'b', 1, type),
      confirmation('punsubscribe', 'p', 0, type),
    ]
    expect(rig.node.got()).toHaveLength(5)
    rig.node.say(...frames)
    expect([rig.read(), rig.node.got()]).toEqual([frames.join('|'), ['RUN', 'INCR n']])
    rig.node.die()
    expect(rig.isClosed).toBe(false)
  })

  test('a cache is invalidated at the loss and again when tracking works, with CACHING repeated', () => {
    const rig = Rig.connected()
    rig.exchange('HELLO 3', '%0')
    rig.exchange('CLIENT TRACKING ON OPTIN')
    rig.exchange('CLIENT CACHING YES')
    rig.node.say('>1|+kv-goodbye')
    rig.node.die()
    expect(rig.read()).toBe(INVALIDATE_ALL)
    expect(rig.node.greet()).toEqual(['HELLO 3', 'CLIENT TRACKING ON OPTIN', 'CLIENT CACHING YES'])
    expect(rig.read()).toBe(INVALIDATE_ALL)
  })

  test('a client that redirects its invalidations is closed', () => {
    const rig = Rig.connected()
    rig.exchange('CLIENT TRACKING ON REDIRECT 5')
    rig.node.die()
    expect(rig.isClosed).toBe(true)
  })
})

describe('commands that the proxy answers itself', () => {
  test('CLIENT REPLY never reaches the node', () => {
    const rig = Rig.connected()
    rig.send('CLIENT REPLY SKIP', 'GET a', 'GET b', 'CLIENT REPLY OFF', 'GET c', 'CLIENT REPLY ON')
    expect(rig.node.got()).toEqual(['GET a', 'GET b', 'GET c', 'PING'])
    rig.node.say('+a', '+b', '+c', '+PONG')
    expect(rig.read()).toBe('+b|+OK')
  })

  test.each([
    ['+OK', '+OK|-ERR Command not allowed inside a transaction|+a|+b'],
    ['-NOPERM no', '-NOPERM no|+b'],
  ])('CLIENT REPLY behind a MULTI that gets %s', (reply, read) => {
    const rig = Rig.connected()
    rig.send('MULTI', 'CLIENT REPLY SKIP', 'GET a', 'GET b')
    rig.node.say(reply)
    rig.node.say('+PONG', '+a', '+b')
    expect(rig.read()).toBe(read)
  })

  test("a client's KVBATCH is an unknown command", () => {
    const rig = Rig.connected()
    rig.send('kvbatch RUN x')
    expect(rig.node.got()).toEqual(['KVPROXY-REFUSED'])
    rig.node.say('-ERR unknown')
    expect(rig.read()).toMatch(/^-ERR unknown command 'kvbatch'/)
  })

  test.each([
    ['QUIT\r\n', '|+OK'],
    ['*1\r\n:1\r\n', "|-ERR Protocol error: expected '$', got ':'"],
    ['POST / HTTP/1.1\r\n', ''],
  ])('%j ends the connection behind the earlier replies', (last, words) => {
    const rig = Rig.connected()
    rig.sendBytes(Buffer.from(`GET "a b"\r\n\r\n${last}DEL a\r\n`))
    expect([rig.node.got(), rig.isClosed]).toEqual([['GET a b'], false])
    rig.node.say('$-1')
    expect([rig.read(), rig.isClosed, rig.node.got()]).toEqual([`$-1${words}`, true, []])
  })

  test('requests and replies may be cut anywhere, and a half-closed client gets its replies', () => {
    const rig = Rig.connected()
    for (const byte of Buffer.concat([encodeCommand(['GET', 'a']), Buffer.from('ECHO b\r\n')]))
      rig.sendBytes(Buffer.of(byte))
    rig.session.ended()
    expect(rig.node.got()).toEqual(['GET a', 'ECHO b'])
    for (const byte of Buffer.from('*1\r\n$-1\r\n$1\r\nb\r\n')) rig.node.sayBytes(Buffer.of(byte))
    rig.turn()
    expect([rig.read(), rig.isClosed]).toEqual(['*1|$-1|$1|b', true])
  })

  test.each([
    ['+OK', 'KVPROXY-REFUSED'],
    ['-NOPERM no', 'SUBSCRIBE c'],
  ])('behind a MULTI that gets %s, a subscription is sent as %s', (reply, sent) => {
    const rig = Rig.connected()
    rig.send('MULTI', 'SUBSCRIBE c')
    rig.node.say(reply)
    expect(rig.node.got()).toEqual(['MULTI', sent])
  })

  test('at a stop a transaction may finish', () => {
    const rig = Rig.connected()
    rig.exchange('MULTI')
    rig.session.drain(false)
    rig.send('EXEC')
    rig.node.say('*0')
    expect([rig.read(), rig.isClosed]).toEqual(['*0', true])
  })
})

describe('a client of another machine', () => {
  test.each([
    ['+PONG', true, false, true],
    ['+PONG', true, true, false],
    ['+PONG', false, false, false],
    ['-NOAUTH Authentication required.', true, false, false],
  ])('PING gets %s, the node is local: %s, --allow-open: %s; denied: %s', (pong, isLocal, allowsOpen, isDenied) => {
    const rig = new Rig({isLocal: false, allowsOpen})
    rig.send('GET a')
    rig.node.isLocal = isLocal
    rig.node.say(pong, '+on 7 error')
    expect([rig.read().startsWith('-DENIED'), rig.node.got().includes('GET a')]).toEqual([isDenied, !isDenied])
  })

  test('cannot make the proxy hold a large request before its login', () => {
    const rig = new Rig({isLocal: false})
    rig.sendBytes(Buffer.from(`*1\r\n$100000000\r\n${'x'.repeat(200_000)}`))
    expect(rig.client.isPaused).toBe(true)
    rig.node.say('-NOAUTH Authentication required.', '+on 7 error')
    expect([rig.read(), rig.isClosed]).toEqual(['-ERR Protocol error: unauthenticated bulk length', true])
  })
})

describe('memory', () => {
  test('a long reply is relayed as it comes, and a cut one closes the client', () => {
    const rig = Rig.connected()
    rig.send('GET a')
    rig.node.sayBytes(Buffer.from(`$9000000\r\n${'x'.repeat(KEPT_REPLY_BYTES_MAX)}`))
    expect(rig.read().length).toBeGreaterThan(KEPT_REPLY_BYTES_MAX)
    rig.node.die()
    expect([rig.isClosed, rig.links.length]).toEqual([true, 1])
  })

  /** Returns whether the proxy has stopped reading from the client, and from the node. */
  function setBacklog(rig: Rig, bytes: number): boolean[] {
    rig.client.backlogBytes = bytes
    rig.session.backlogChanged()
    rig.turn()
    return [rig.client.isPaused, rig.node.isPaused]
  }

  test("a client that only writes may have as many unread replies as a node's client", () => {
    const rig = Rig.connected()
    rig.send(...new Array<string>(3000).fill('GET a'))
    expect(rig.node.got()).toHaveLength(1024)
    expect(setBacklog(rig, UNREAD_REPLY_BYTES_MAX)).toEqual([true, false])
    rig.node.say('+kept')
    rig.pass(2 * STALL_MS)
    expect([rig.read(), rig.isClosed]).toEqual(['+kept', false])
    setBacklog(rig, UNREAD_REPLY_BYTES_MAX + 1)
    rig.node.say('+dropped')
    expect([rig.read(), rig.isClosed, rig.node.state]).toEqual(['', true, 'closed'])
  })

  test('the rest of one long reply stays with the node, until the client sends more', () => {
    const rig = Rig.connected()
    rig.send('GET a')
    rig.node.sayBytes(Buffer.from(`$9000000\r\n${'x'.repeat(KEPT_REPLY_BYTES_MAX)}`))
    expect(setBacklog(rig, UNREAD_BYTES_MAX + 1)).toEqual([false, true])
    rig.send('GET b')
    expect(rig.node.isPaused).toBe(false)
  })

  test('a client that does not read its last replies is cut in the end', () => {
    const rig = Rig.connected()
    setBacklog(rig, 1)
    rig.send('QUIT')
    rig.pass(STALL_MS - 100)
    expect(rig.isClosed).toBe(false)
    rig.pass(200)
    expect([rig.isClosed, rig.counts.disconnects.stalled]).toEqual([true, 1])
  })
})
