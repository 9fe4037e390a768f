/** The order of the work at the end of a turn, on which both speed and durability depend. */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {APPLY_STEP_BYTES, APPLY_WAITING_BYTES_MAX, TurnEnd} from '../../../src/node/cluster/turn-end.ts'
import {GroupCommit} from '../../../src/core/cluster/peer/group-commit.ts'
import {MESSAGE_NUMBERED, MESSAGE_RELAYED} from '../../../src/core/cluster/peer/message.ts'
import {LINK_HEAD_BYTES} from '../../../src/core/cluster/peer/packet-writer.ts'
import {waitFor} from '../../support/wait.ts'
import type {Gate} from '../../../src/core/cluster/replication/gate.ts'
import type {FsyncMode} from '../../../src/base/fsync-mode.ts'
import type {Journal} from '../../../src/core/cluster/replication/journal.ts'
import type {Turn} from '../../../src/node/clients/turn.ts'

function make(
  mode: FsyncMode = 'everysec',
  groupCommit = new GroupCommit(),
): {end: TurnEnd; turn: Turn; steps: string[]} {
  const steps: string[] = []
  const note = (step: string) => (): void => void steps.push(step)
  const journal = {mode, isOn: true} as Journal
  const cluster = {
    journal,
    receive: note('apply'),
    flush: note('flush'),
    record: () => undefined,
    wrote: () => false,
    gate: {groupCommit} as Gate,
  }
  const end = new TurnEnd({
    engine: {setTime: () => undefined},
    clock: {now: () => 0},
    net: {cork: () => undefined, uncork: note('send')},
    journal: {writeNow: () => steps.push('log') < 0},
    find: () => undefined,
    cluster: () => cluster,
  })
  return {end, turn: end.turn, steps}
}

const applied = (steps: readonly string[]): number => steps.filter((step) => step === 'apply').length

test('a replica acknowledges and then writes its log, in the callback that applies the packets', async () => {
  const {end, steps} = make()
  end.receive('a', '1', Buffer.alloc(100))
  end.receive('b', '1', Buffer.alloc(100))
  expect(steps).toEqual([])
  await nextTurn()
  expect(steps).toEqual(['apply', 'apply', 'flush', 'send', 'log'])
})

test('a master sends to its replicas, then writes its log, and only then replies', async () => {
  const {end, turn, steps} = make()
  turn.writer.simple('OK')
  turn.add({send: () => steps.push('reply') < 0, sent: () => undefined, sendPosted: () => undefined}, 0)
  end.soon()
  await nextTurn()
  expect([...new Set(steps)]).toEqual(['flush', 'send', 'log', 'reply'])
})

test('records that wait for their group get another turn, though nothing else happens', async () => {
  const groupCommit = Object.assign(new GroupCommit(), {isGathering: true})
  const {end, steps} = make('everysec', groupCommit)
  end.soon()
  await nextTurn()
  groupCommit.isGathering = false
  steps.length = 0
  await waitFor('the next flush', () => steps.includes('flush'))
})

test('large packets are applied one a turn, but what waits is bounded', async () => {
  const {end, steps} = make()
  const waitingMax = APPLY_WAITING_BYTES_MAX / APPLY_STEP_BYTES
  for (let i = 0; i < waitingMax + 5; i++) end.receive('a', '1', Buffer.alloc(APPLY_STEP_BYTES))
  await nextTurn()
  expect(applied(steps)).toBe(5)
  await nextTurn()
  expect(applied(steps)).toBe(6)
  end.applyAll()
  expect(applied(steps)).toBe(waitingMax + 5)
})

test('with `always` a packet is applied when it arrives', () => {
  const {end, steps} = make('always')
  end.receive('a', '1', Buffer.alloc(100))
  expect(steps).toEqual(['apply'])
})

function loosePacket(type: number, bytes: number): Buffer {
  const packet = Buffer.alloc(bytes)
  packet[0] = 3
  packet[LINK_HEAD_BYTES] = type
  return packet
}

test.each([MESSAGE_NUMBERED, MESSAGE_RELAYED])(
  'published messages (%i) are applied at once, after earlier packets',
  (type) => {
    const {end, steps} = make()
    end.receive('a', '1', Buffer.alloc(100))
    end.afterPackets(() => steps.push('connected'))
    end.receive('b', '1', loosePacket(type, 100))
    expect(steps).toEqual(['apply', 'connected', 'apply'])
  },
)

test("published messages count towards the turn's limit", async () => {
  const {end, steps} = make()
  for (let i = 0; i < 3; i++) end.receive('a', '1', loosePacket(MESSAGE_NUMBERED, APPLY_STEP_BYTES))
  expect(applied(steps)).toBe(1)
  await nextTurn()
  expect(applied(steps)).toBe(1)
  await nextTurn()
  expect(applied(steps)).toBe(2)
})

test('the end of a connection is reported after its packets, and never applies them itself', async () => {
  const {end, steps} = make()
  end.receive('a', '1', Buffer.alloc(100))
  end.afterPackets(() => steps.push('disconnected'))
  expect(steps).toEqual([])
  await nextTurn()
  expect(steps.slice(0, 2)).toEqual(['apply', 'disconnected'])
})
