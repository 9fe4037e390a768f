/** A large message enters a link's stream in parts, and delays only its own bucket. */
import {expect, test} from 'vitest'
import {ACK_TIMEOUT_MS, LINK_BUFFER_BYTES_MAX, LOG_ENTRY_BYTES_MAX} from '../../../../src/constants.ts'
import {Link} from '../../../../src/core/cluster/peer/link.ts'
import {MESSAGE_PART, MESSAGE_RECORDS, decodePart} from '../../../../src/core/cluster/peer/message.ts'

const MB = Buffer.alloc(1024 * 1024)
const TICKET = 5

class Pair {
  /** What has arrived: messages, and the last parts of large ones. */
  readonly heard: string[] = []
  readonly near: Link
  readonly #far: Link
  readonly #underWay: {readonly to: () => Link; readonly packet: Buffer}[] = []

  constructor() {
    this.near = this.#link('0000000a', '0000000b', () => this.#far)
    this.#far = this.#link('0000000b', '0000000a', () => this.near)
  }

  #link(own: string, peer: string, to: () => Link): Link {
    const link = new Link('peer', peer, own, {
      keepsPackets: false,
      sendPacket: (packet) => this.#underWay.push({to, packet}) > 0,
      canExecute: () => true,
      message: (type, body) => {
        const part = type === MESSAGE_PART ? decodePart(body)! : null
        if (!part) this.heard.push(String(body))
        else if (part.offset + part.bytes.length === part.totalBytes) this.heard.push(`large ${part.bucket}`)
      },
      loose: () => undefined,
      mark: () => 0,
      broken: () => undefined,
    })
    link.connected(0)
    return link
  }

  giveLarge(bucket: number, megabytes: number): void {
    const rows = Array<Buffer>(megabytes).fill(MB)
    this.near.give({bucket, type: MESSAGE_RECORDS, rows, ticket: TICKET, largeEpoch: 1})
  }

  /** One round trip. */
  turn(): void {
    for (const link of [this.near, this.#far]) {
      link.endTurn(0)
      for (const {to, packet} of this.#underWay.splice(0)) to().receive(packet, 0)
    }
  }

  drain(): void {
    while (this.near.sideQueues.sending.size > 0) this.turn()
  }
}

test('other buckets overtake a large message, and its own bucket does not', () => {
  const pair = new Pair()
  pair.giveLarge(1, 20)
  pair.near.appendFor(1, MESSAGE_RECORDS, Buffer.from('behind'))
  pair.turn()
  pair.giveLarge(2, 2)
  pair.near.appendFor(3, MESSAGE_RECORDS, Buffer.from('small'))
  pair.drain()
  expect(pair.heard).toEqual(['small', 'large 2', 'large 1', 'behind'])
})

test('only its own bucket counts as unacknowledged meanwhile', () => {
  const pair = new Pair()
  const {near} = pair
  pair.giveLarge(1, 5)
  pair.turn()
  expect([near.sideQueues.cleanTicket(1), near.sideQueues.cleanTicket(2), near.cleanTicket]).toEqual([
    TICKET - 1,
    Infinity,
    Infinity,
  ])
  expect(near.sideQueues.isAcked(1, near.sideQueues.mark)).toBe(false)
  pair.drain()
  expect(near.sideQueues.cleanTicket(1)).toBe(Infinity)
  expect(near.sideQueues.isAcked(1, near.sideQueues.mark)).toBe(true)
})

test("a message above the link's buffer does not break it, and only a window is under way", () => {
  const pair = new Pair()
  pair.giveLarge(1, LINK_BUFFER_BYTES_MAX / MB.length + 1)
  for (let i = 0; i < 3; i++) pair.near.endTurn(0)
  expect(pair.near.unackedBytes).toBeLessThan(3 * MB.length)
  pair.drain()
  expect([pair.near.isBroken, pair.heard]).toEqual([false, ['large 1']])
})

test('a peer gets time to write a large message to its disk', () => {
  const pair = new Pair()
  pair.giveLarge(1, 100)
  pair.drain()
  pair.near.append(MESSAGE_RECORDS, Buffer.from('next'))
  pair.near.flush(0)
  expect(pair.near.lateness(2 * ACK_TIMEOUT_MS)).toBeLessThan(ACK_TIMEOUT_MS)
  expect(pair.near.lateness(4 * ACK_TIMEOUT_MS)).toBeGreaterThan(ACK_TIMEOUT_MS)
})

test('a message that no log could take breaks the link, and so does a peer that stays silent', () => {
  const [oversized, silent] = [new Pair(), new Pair()]
  oversized.giveLarge(1, LOG_ENTRY_BYTES_MAX / MB.length + 1)
  oversized.turn()
  silent.giveLarge(1, 10)
  silent.near.endTurn(0)
  silent.near.endTurn(120_000)
  for (const {near} of [oversized, silent]) expect([near.isBroken, near.sideQueues.queuedBytes]).toEqual([true, 0])
})
