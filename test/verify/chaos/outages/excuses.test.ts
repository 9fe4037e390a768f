import {describe, expect, test} from 'vitest'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../../../src/protocol/kvbatch.ts'
import {excusesFrom, STALL, type Excuse} from '../../../../src/verify/chaos/outages/excuses.ts'
import {CALM, cutOff, delayed, killed, NODES, NOW_MS, since, stopped} from './record.ts'
import {EVERY_BUCKET, type Moment} from '../../../../src/verify/chaos/outages/moments.ts'
import {TESTER, type Stall} from '../../../../src/verify/chaos/outages/stalls.ts'
import type {Trouble} from '../../../../src/verify/chaos/outages/trouble.ts'

type Port = Trouble['port']
type Seen = Partial<Trouble>
type Story = [Seen, ...Moment[]]

const ALL: Port[] = ['cluster', 'standalone', 'proxy']
const DIRECT: Port[] = ['cluster', 'standalone']
const HIDING: Port[] = ['standalone', 'proxy']

const wait = (ms: number): Seen => ({kind: 'wait', beganMs: NOW_MS - ms})
const error = (text: string, ms = 0, command = 'INCR'): Seen => ({text, beganMs: NOW_MS - ms, commands: [command]})
const unknown = (ms: number, command?: string): Seen => error(ERR_OUTCOME_UNKNOWN, ms, command)
const REFUSED = error(ERR_NO_MASTER)
const GAVE_UP = error(ERR_NO_MASTER, 5_000)
const NO_DISK = error('MISCONF Errors writing to the AOF file')
const OOM = error('OOM command not allowed', 5_000)
const CLOSED: Seen = {kind: 'closed'}
const GAP: Seen = {kind: 'gap', bucket: null}
const DROPPED: Seen = {kind: 'closed', bucket: null, isSubscriber: true}
const LOST_COPY: Seen = {kind: 'drop', entries: ['n2', 'n1']}
const votersLeft = (...entries: string[]): Seen => ({kind: 'drop', bucket: null, entries})
const THREE_VOTERS = votersLeft('n1', 'n2', 'n3')
const PUBLISH: Seen = {...unknown(1_000, 'PUBLISH'), bucket: null}
const NO_COPY = cutOff('n1', 'n2')
const TWO_MASTERS = [since(900, killed('n1')), since(400, {...killed('n1', 'n2'), copiesOf: () => ['n2', 'n3']})]

/** The client uses n5 or p1. A message goes from n5 to n4. */
function judge(port: Port, [seen, ...moments]: Story, stalls: Stall[] = []): Excuse | null {
  const entries = port === 'proxy' ? ['p1'] : seen.kind === 'gap' ? ['n5', 'n4'] : ['n5']
  const usual = {kind: 'error', commands: [], text: '', bucket: 1, beganMs: NOW_MS, endedMs: NOW_MS} as const
  return excusesFrom([CALM, ...moments], stalls)({...usual, port, entries, ...seen})
}

/** A long fault that ended so many ms ago. */
const after =
  (seen: Seen, fault: Partial<Moment>) =>
  (ms: number): Story => [seen, since(30_000, fault), since(ms)]
/** A fault that began so many ms ago. */
const into =
  (seen: Seen, fault: Partial<Moment>) =>
  (ms: number): Story => [seen, since(ms, fault)]
/** A wait that began with the fault. */
const waitIn =
  (fault: Partial<Moment>) =>
  (ms: number): Story => [wait(ms), since(ms, fault)]

test.each<[Excuse, string, number, Port[], (ms: number) => Story]>([
  ['a failover', 'a wait after a kill', 3_000, ALL, waitIn(killed('n1'))],
  ['a failover', 'a wait for a master that is cut off', 3_000, ALL, waitIn(cutOff('n1'))],
  ['a failover', 'a wait for a suspended master', 3_000, ALL, waitIn({paused: ['n1']})],
  ['a failover', 'a wait for a leader with a full disk', 3_000, ALL, waitIn({full: ['n3']})],
  ['a failover', 'a refusal', 2_000, ['cluster'], into(REFUSED, killed('n1'))],
  ['a failover', 'a redirect to the dead master', 2_000, ['cluster'], into(CLOSED, killed('n1'))],
  ['two nodes have failed', "a subscriber's close after it", 4_999, ALL, after(DROPPED, killed('n1', 'n2'))],
  [
    'no copy with a majority',
    'a wait after 100 ms of it',
    3_100,
    ALL,
    (ms) => [wait(ms), since(ms, NO_COPY), since(ms - 100)],
  ],
  ['no copy with a majority', 'a refusal after it', 2_000, ['cluster'], after(REFUSED, NO_COPY)],
  ['no copy with a majority', 'giving up after it', 2_500, HIDING, after(GAVE_UP, NO_COPY)],
  ['no copy with a majority', 'giving up early', 500, HIDING, (ms) => [GAVE_UP, since(5_000 - ms, NO_COPY)]],
  ['no copy with a majority', 'giving up when all copies are back', 2_500, HIDING, after(GAVE_UP, killed('n1', 'n2'))],
  [
    'the wait for a newer copy',
    'giving up',
    12_500,
    HIDING,
    (ms) => [GAVE_UP, since(30_000, killed('n1', 'n2')), since(ms, killed('n1'))],
  ],
  [
    'the wait for a newer copy',
    'giving up after the first copy has got a majority',
    12_500,
    HIDING,
    (ms) => [
      GAVE_UP,
      since(30_000, killed(...NODES)),
      since(20_000, killed('n1', 'n3', 'n4')),
      since(ms, killed('n1')),
    ],
  ],
  ['a busy master', 'a refusal', 12_000, ['cluster'], into(REFUSED, {busy: ['n1']})],
  ['a busy master', 'a last wait', 13_000, ALL, into(wait(2_000), {busy: ['n1']})],
  ['a busy replica', 'a last wait', 5_000, ALL, into(wait(2_000), {busy: ['n2']})],
  ['a throttled link', 'a wait after it', 3_000, ALL, after(wait(2_000), {throttled: ['n2']})],
  ['a delayed link', 'a wait at 100 ms', 2_600, ALL, waitIn(delayed('n1', 100))],
  ["a fault of the client's node", 'an error after it', 2_000, DIRECT, after(REFUSED, cutOff('n5'))],
  [
    'a fault between publisher and subscriber',
    'a late message after a pause',
    2_000,
    ALL,
    after(GAP, {paused: ['n4']}),
  ],
  ["the client's node is not running", 'an error after it', 500, DIRECT, after(REFUSED, stopped('n5'))],
  ["the client's node stops", 'a close after it', 500, DIRECT, after(CLOSED, {stopping: ['n5']})],
  [
    'a fault between publisher and subscriber',
    'a missed message after it',
    2_000,
    ALL,
    after(GAP, {cut: [['n5', 'n4']]}),
  ],
  ['a master cannot sync', 'a close', 4_000, ['standalone'], into(CLOSED, {full: ['n1'], syncsAlways: true})],
  ['no copy with a majority', 'an idle close after it', 2_500, HIDING, after(CLOSED, NO_COPY)],
  ['no copy has room on its disk', 'MISCONF after it', 3_000, ALL, after(NO_DISK, {full: ['n1', 'n2']})],
  [
    'the request outlived two masters',
    'a start after the first death',
    499,
    HIDING,
    (ms) => [unknown(900 - ms), ...TWO_MASTERS],
  ],
  ['the request outlived a busy master', 'an error', 12_000, HIDING, into(GAVE_UP, {busy: ['n1']})],
  ['too few nodes are left to vote', 'the loss of two votes', 13_999, ALL, after(THREE_VOTERS, {paused: ['n4']})],
  ['a fault of a copy or its master', 'the loss of that copy', 13_999, ALL, after(LOST_COPY, {paused: ['n2']})],
  [
    'a redirect to a silent master',
    'a timeout',
    2_000,
    ['cluster'],
    (ms) => [wait(2_010), since(2_010 + ms, {paused: ['n1']})],
  ],
  [
    'no copy has room on its disk',
    'MISCONF when the second disk fills up after the first has room again',
    3_000,
    ALL,
    (ms) => [NO_DISK, since(9_000, {full: ['n1']}), since(ms), since(500, {full: ['n2']})],
  ],
  [
    'no copy has room on its disk',
    'MISCONF while a busy node has not reopened its journal',
    7_000,
    ALL,
    (ms) => [
      NO_DISK,
      since(9_000, {full: ['n1']}),
      since(ms, {busy: ['n1']}),
      since(ms - 4_000),
      since(500, {full: ['n2']}),
    ],
  ],
  [
    'the wait for a newer copy',
    'giving up after one copy has restarted while the other is cut off',
    12_500,
    HIDING,
    (ms) => [GAVE_UP, since(30_000, {...killed('n1'), ...cutOff('n2')}), since(ms, cutOff('n2'))],
  ],
  ['a read outlived two nodes', 'an error', 499, ['proxy'], into(unknown(0, 'GET'), killed('n4', 'n5'))],
  ['an administrative command was in flight', 'an error', 2_000, ['proxy'], into(unknown(0, 'CLIENT'), killed('n4'))],
])('"%s" excuses %s for %i ms, and no longer', (excuse, _, limitMs, ports, story) => {
  for (const port of ports) {
    expect(judge(port, story(limitMs)), port).toBe(excuse)
    expect(judge(port, story(limitMs + 1)), port).toBeNull()
  }
})

describe.each<[string, Moment[]]>([
  ['without a fault', []],
  ['in a move', [since(100, {copiesOf: () => ['n2', 'n3']})]],
  ['while the master stops', [since(6_000, {stopping: ['n1']})]],
  ['when a node has stopped gracefully', [since(100, stopped('n1'))]],
  ['when the cluster loses a bucket by itself', [since(9_000, {copiesOf: () => []})]],
])('%s', (_, moments) => {
  test.each(ALL)('nothing is excused on the %s port', (port) => {
    for (const seen of [wait(1_001), GAVE_UP, OOM, NO_DISK, CLOSED, GAP, PUBLISH, unknown(0, 'CLIENT')])
      expect(judge(port, [seen, ...moments]), JSON.stringify(seen)).toBeNull()
  })
})

test.each<[string, Port[], Story]>([
  ['OOM in an outage', ALL, [OOM, since(9_000, NO_COPY)]],
  [
    'OOM of a transaction in an outage',
    ALL,
    [error('EXECABORT Transaction discarded because of: OOM', 5_000), since(9_000, NO_COPY)],
  ],
  ['5 s of silence after 100 ms of outage', HIDING, [GAVE_UP, since(5_000, NO_COPY), since(4_900)]],
  ['an error in a failover', HIDING, [unknown(100), since(100, killed('n1'))]],
  ['a close in a failover', HIDING, [CLOSED, since(10, killed('n1'))]],
  ['an error of PUBLISH in two failovers', HIDING, [PUBLISH, ...TWO_MASTERS]],
  ['a proxy that does not wait in an outage', ['proxy'], [REFUSED, since(9_000, NO_COPY)]],
  ['giving up on a busy master', HIDING, [GAVE_UP, since(5_000, {busy: ['n1']})]],
  ['giving up on a throttled master', HIDING, [GAVE_UP, since(6_000, {throttled: ['n1']})]],
  ['an error on a delayed link', ALL, [GAVE_UP, since(6_000, delayed('n1', 250))]],
  ['a wait while an unrelated node is throttled', DIRECT, [wait(2_000), since(6_000, {throttled: ['n4']})]],
  ['a wait while an unrelated node is busy', DIRECT, [wait(2_000), since(4_900, {busy: ['n4']})]],
  ['a wait while the links of an unrelated node are delayed', DIRECT, [wait(2_000), since(6_000, delayed('n4', 200))]],
  ['the loss of votes without a fault', ALL, [THREE_VOTERS]],
  ['a single voter when two of five nodes die', ALL, [votersLeft('n1'), since(500, killed('n4', 'n5'))]],
  ['the loss of a copy without a fault', ALL, [LOST_COPY]],
  ['the loss of a copy when a third node dies', ALL, [LOST_COPY, since(500, killed('n4'))]],
  ['a lost write when two other nodes die', ['proxy'], [unknown(60), since(50, killed('n4', 'n5'))]],
  ['a lost read when one node dies', ['proxy'], [unknown(60, 'GET'), since(50, killed('n4'))]],
  ['MISCONF of one master that syncs always', ALL, [NO_DISK, since(100, {full: ['n1'], syncsAlways: true})]],
  ['MISCONF while a replica has room', ALL, [NO_DISK, since(3_000, {full: ['n1']})]],
  ["an error while the client's node stops", DIRECT, [REFUSED, since(100, {stopping: ['n5']})]],
  ["a missed message while the publisher's node stops", DIRECT, [GAP, since(100, {stopping: ['n5']})]],
  ['a missed message when a third node dies', ALL, [GAP, since(100, killed('n1'))]],
  ["a missed message when the publisher's node dies", ALL, [GAP, since(100, killed('n5'))]],
  ["a subscriber's close when another node dies", HIDING, [DROPPED, since(100, killed('n1'))]],
])('a violation: %s', (_, ports, story) => {
  for (const port of ports) expect(judge(port, story), port).toBeNull()
})

test.each<[string, Partial<Moment>]>([
  ['most voters are dead', killed('n3', 'n4', 'n5')],
  ['the proxy reaches no node', {cut: NODES.map((name) => ['p1', name])}],
  ['the last copy stops', {...killed('n2'), stopping: ['n1']}],
  ['the last copy is throttled', {...killed('n2'), throttled: ['n1']}],
  [
    'the only copy reaches most voters, but not the leader',
    {
      copiesOf: () => ['n1'],
      cut: [
        ['n1', 'n3'],
        ['n2', 'n3'],
      ],
      ...killed('n2'),
    },
  ],
  [
    'only the data-log node and a stopping node run',
    {running: ['n1', 'log'], stopping: ['n1'], voters: ['n1', 'log'], copiesOf: () => []},
  ],
  ['too few voters can write', {...killed('n4', 'n5'), full: ['n3']}],
  ['too few voters are free to vote', {...killed('n4', 'n5'), busy: ['n3']}],
])('it is an outage if %s', (_, fault) => {
  expect(judge('proxy', [GAVE_UP, since(5_000, fault)])).toBe('no copy with a majority')
})

test.each<[string, Partial<Moment>]>([
  ['receives a copy', {receivers: ['n4']}],
  ['is needed for the majority', {...stopped('n2'), voters: ['n2', 'n3', 'n4']}],
])('a busy node excuses a wait if it %s', (_, state) => {
  expect(judge('cluster', [wait(2_000), since(4_900, {...state, busy: ['n4']})])).not.toBeNull()
})

test('a master whose links are throttled counts as one of two that a request has outlived', () => {
  const second = since(400, {throttled: ['n1'], ...killed('n2'), copiesOf: () => ['n2', 'n3']})
  expect(judge('proxy', [unknown(900), since(900, {throttled: ['n1']}), second])).toBe(
    'the request outlived two masters',
  )
})

describe('a stall', () => {
  const stall = (name: string, agoMs: number, ms = 1_000): Stall => ({
    name,
    beganMs: NOW_MS - agoMs,
    endedMs: NOW_MS - agoMs + ms,
  })

  test.each(ALL)('excuses only what it can have caused, on the %s port', (port) => {
    const stalls = [stall(TESTER, 3_000)]
    expect(judge(port, [wait(4_000)], stalls)).toBe(STALL)
    expect(judge(port, [wait(4_001)], stalls)).toBeNull()
    expect(judge(port, [OOM], stalls)).toBeNull()
    expect(judge(port, [NO_DISK], stalls)).toBeNull()
  })

  test("excuses a wait only if it has hit a copy, the leader or the client's node", () => {
    const excused = [...NODES, 'p1'].filter((name) => judge('standalone', [wait(2_000)], [stall(name, 2_000)]))
    expect(excused).toEqual(['n1', 'n2', 'n3', 'n5'])
  })

  test('of the other proxy, or of a node that starts, excuses nothing behind a proxy', () => {
    const story: Story = [wait(2_000), since(9_000, {starting: ['n4']})]
    expect(['p1', 'p2', 'n4'].map((name) => judge('proxy', story, [stall(name, 2_000)]))).toEqual([STALL, null, null])
  })

  test('excuses the loss of a copy only if it has hit that copy or its master, for long enough before the loss', () => {
    const excused = [...NODES, TESTER].filter((name) => judge('proxy', [LOST_COPY], [stall(name, 800)]))
    expect(excused).toEqual(['n1', 'n2', TESTER])
    expect(judge('proxy', [LOST_COPY], [stall('n2', 799, 5_000)])).toBeNull()
    expect(judge('proxy', [LOST_COPY], [stall('n2', 6_000)])).toBeNull()
  })

  test('of one second in every three does not excuse an outage of 14 s', () => {
    const stalls = [14, 11, 8, 5, 2].map((seconds) => stall('n1', 1_000 * seconds))
    expect(judge('proxy', [wait(14_000)], stalls)).toBeNull()
    expect(judge('proxy', [GAVE_UP], stalls)).toBeNull()
  })

  test('delays the errors of requests that outlive a busy master by its own length', () => {
    const story = (ms: number): Story => [GAVE_UP, since(ms, {busy: ['n1']})]
    expect(judge('proxy', story(13_000), [stall(TESTER, 9_000)])).toBe(STALL)
    expect(judge('proxy', story(13_001), [stall(TESTER, 9_000)])).toBeNull()
  })
})

test('the outage of another bucket excuses only a search, which needs every bucket', () => {
  const copiesOf = (bucket: number): string[] => (bucket === 9 ? ['n1', 'n2'] : ['n3', 'n4'])
  const search = {...GAVE_UP, bucket: EVERY_BUCKET}
  expect(judge('proxy', [search, since(9_000, {...NO_COPY, copiesOf})])).toBe('no copy with a majority')
  expect(judge('proxy', [GAVE_UP, since(9_000, {...NO_COPY, copiesOf})])).toBeNull()
  expect(judge('proxy', [search, since(9_000, {...cutOff('n1'), copiesOf})])).toBeNull()
})
