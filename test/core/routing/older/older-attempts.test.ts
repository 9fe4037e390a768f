/**
 * Without batches: how often a request is sent again when its masters are lost, one after the other. The masters are
 * scripted.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../../../src/protocol/kvbatch.ts'
import {Session} from '../../../../src/core/execution/session/session.ts'
import {BatchSender} from '../../../../src/core/routing/sender/batch-sender.ts'
import {NOTE_HANDED_BACK, NOTE_UNSERVED, writeNote} from '../../../../src/core/routing/stream-protocol.ts'
import {Tunnel} from '../../../../src/tunnel/tunnel.ts'
import {UNKNOWN} from '../../../../src/core/routing/older/lost-writes.ts'
import {Stamps} from '../../../../src/core/routing/outgoing/stamps.ts'
import {RetrySessions} from '../../../../src/protocol/retry-sessions.ts'
import {NODE_LOOP} from '../../../../src/node/runtime/event-loop.ts'
import {ReplyWriter} from '../../../../src/resp/reply-writer.ts'
import {TestEngine} from '../../support.ts'
import type {ExclusiveRequest} from '../../../../src/core/routing/outgoing/attempts.ts'
import {SessionStreams} from '../../../../src/core/routing/outgoing/session-streams.ts'
import type {Dispatch} from '../../../../src/core/routing/outgoing/dispatch.ts'
import type {Stream} from '../../../../src/tunnel/stream.ts'

const LOOKS_FOR_RECEIPT = '"isRecalled":true'

/** The far end of a tunnel. */
class Master {
  readonly tunnel = new Tunnel(NODE_LOOP, {send: (packet) => this.#far.receive(packet), destroy: () => undefined})
  received = ''
  #stream: Stream | null = null
  readonly #far: Tunnel = new Tunnel(
    NODE_LOOP,
    {send: (packet) => this.tunnel.receive(packet), destroy: () => undefined},
    (stream) => {
      this.#stream = stream
      stream.reader = {
        data: (bytes, from, to) => (this.received += bytes.toString('latin1', from, to)),
        closed: () => undefined,
      }
    },
  )

  async reply(bytes: string | Buffer): Promise<void> {
    this.#stream!.send(Buffer.from(bytes))
    await settle()
  }
}

/** An entry node with one client. */
class Entry {
  master = new Master()
  replies = ''
  /** Masters are lost because they were declared down while busy. */
  isTooBusy = false
  readonly #engine = new TestEngine().engine
  readonly #sender: BatchSender

  constructor() {
    const ignore = (): void => undefined
    const dispatch: Dispatch = {
      engine: this.#engine,
      name: 'entry',
      loop: NODE_LOOP,
      retrySessions: new RetrySessions('0123456789abcdef', 'node'),
      stamps: new Stamps(),
      sendsBatches: false,
      getsNotices: false,
      reportsPauses: false,
      tunnelTo: () => this.master.tunnel,
      tunnelsToOthers: () => [],
      wasTooBusy: () => this.isTooBusy,
      soon: (sender) => void setImmediate(() => sender.send()),
      later: (sender) => void setImmediate(() => sender.send()),
      ...{wakeSoon: ignore, confirmSoon: ignore, watchIdle: ignore},
    }
    const client = {
      session: new Session(1, 'client', 'entry', 0, true),
      relay: (bytes: Buffer, from: number, to: number) => (this.replies += bytes.toString('latin1', from, to)),
      ...{relayPieces: ignore, push: ignore, executed: ignore, answered: ignore, reroute: ignore},
    }
    this.#sender = new BatchSender(dispatch, new SessionStreams(dispatch, client), client)
  }

  async send(...lines: string[]): Promise<void> {
    for (const line of lines) this.#sender.unanswered.addArguments(line.split(' '))
    this.#sender.plan()
    await settle()
  }

  async sendWithReceipt(line: string, kind: ExclusiveRequest['kind'] = 'other'): Promise<void> {
    this.#sender.older.receiptIn = this.#engine.databases.of(0)
    this.#sender.exclusive = kind === 'other' ? null : {kind, isExcepted: false, since: performance.now()}
    await this.send(line)
  }

  async loseMaster(): Promise<void> {
    const {tunnel} = this.master
    this.master = new Master()
    tunnel.destroy()
    await settle()
  }

  /** The master ends the stream with this note, and another becomes master. */
  async handBack(kind: number): Promise<void> {
    const {master} = this
    const out = new ReplyWriter()
    writeNote(out, kind)
    this.master = new Master()
    await master.reply(out.take())
  }
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await nextTurn()
}

test('a read goes to a second master, but not to a third', async () => {
  const entry = new Entry()
  await entry.send('LCS a b')
  await entry.loseMaster()
  expect(entry.master.received).toContain('LCS')
  await entry.loseMaster()
  expect(entry.master.received).not.toContain('LCS')
  expect(entry.master.received).toContain(String(UNKNOWN))
})

test('each request of a pipeline has its own second try', async () => {
  const entry = new Entry()
  await entry.send('GET first', 'LCS a b')
  await entry.loseMaster()
  await entry.master.reply('$-1\r\n')
  await entry.send('GET later')
  await entry.loseMaster()
  expect(entry.master.received).not.toContain('LCS')
  expect(entry.master.received).toContain('later')
  await entry.master.reply(`-${ERR_OUTCOME_UNKNOWN}\r\n$-1\r\n`)
  await entry.send('GET last')
  await entry.loseMaster()
  expect(entry.master.received).toContain('last')
})

test('a third master only looks for the receipt of a write; without one the client gets CLUSTERDOWN', async () => {
  const entry = new Entry()
  await entry.sendWithReceipt('SORT a STORE b')
  await entry.send('GET behind')
  await entry.loseMaster()
  expect(entry.master.received).toContain('SORT')
  expect(entry.master.received).not.toContain(LOOKS_FOR_RECEIPT)
  await entry.loseMaster()
  expect(entry.master.received).toContain(LOOKS_FOR_RECEIPT)
  await entry.handBack(NOTE_HANDED_BACK)
  expect(entry.master.received).toContain(LOOKS_FOR_RECEIPT)
  await entry.handBack(NOTE_UNSERVED)
  expect(entry.replies).toBe(`-${ERR_NO_MASTER}\r\n`)
  expect(entry.master.received).not.toContain('SORT')
  expect(entry.master.received).toContain(String(UNKNOWN))
})

test('a receipt that the third master finds is the reply, and the next write runs as usual', async () => {
  const entry = new Entry()
  await entry.sendWithReceipt('INCR a')
  await entry.loseMaster()
  await entry.loseMaster()
  await entry.master.reply(':1\r\n')
  expect(entry.replies).toBe(':1\r\n')
  entry.master.received = ''
  await entry.sendWithReceipt('INCR b')
  expect(entry.master.received).toContain('"isRecalled":false')
})

test('a read does not go to a second master if the first was declared down while busy', async () => {
  const entry = new Entry()
  entry.isTooBusy = true
  await entry.send('LCS a b')
  await entry.loseMaster()
  expect(entry.master.received).not.toContain('LCS')
  expect(entry.master.received).toContain(String(UNKNOWN))
})

test('a write does not run on a second master if the first was declared down while busy', async () => {
  const entry = new Entry()
  entry.isTooBusy = true
  await entry.sendWithReceipt('SORT a STORE b')
  await entry.loseMaster()
  expect(entry.master.received).toContain(LOOKS_FOR_RECEIPT)
  await entry.handBack(NOTE_UNSERVED)
  expect(entry.replies).toBe(`-${ERR_NO_MASTER}\r\n`)
})

test('hand-backs do not count as tries', async () => {
  const entry = new Entry()
  await entry.send('GET a')
  for (let i = 0; i < 3; i++) await entry.handBack(NOTE_HANDED_BACK)
  await entry.loseMaster()
  expect(entry.master.received).toContain('GET')
})

test('a blocked client outlasts any number of masters', async () => {
  const entry = new Entry()
  entry.isTooBusy = true
  await entry.sendWithReceipt('BLPOP jobs 0', 'blocking')
  for (let i = 0; i < 4; i++) await entry.loseMaster()
  expect(entry.master.received).toContain('BLPOP')
  expect(entry.master.received).not.toContain(LOOKS_FOR_RECEIPT)
})
