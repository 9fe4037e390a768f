/** Copies that would fail together: when it is said, and what helps. */
import {Chalk} from 'chalk'
import {expect, test} from 'vitest'
import {problemsOf} from '../../../src/cli/check/cluster-check.ts'
import {nodesTable} from '../../../src/cli/node/node-report.ts'
import {member, state} from '../top/make.ts'
import type {ClusterState, MemberState, RangeState} from '../../../src/tools/cluster/cluster-state.ts'
import type {Problem} from '../../../src/cli/check/problem.ts'

const asked = {address: {host: '10.0.0.1', port: 7379}, nodeFlag: ''}
/** Nodes 1 and 2 have all buckets, node 3 none. */
const RANGES: readonly RangeState[] = [[0, 16_383, 1, [2]]]

const zoned = (...zones: readonly string[]): MemberState[] => zones.map((zone, i) => member(i + 1, {zone}))
const closeness = (members: readonly MemberState[], fields: Partial<ClusterState> = {}): Problem[] =>
  problemsOf(state(members, {ranges: RANGES, ...fields}), asked).filter(({kind}) => kind === 'one-zone')

test('copies in different zones are right, and so are those of a cluster that has but one', () => {
  expect(closeness(zoned('a', 'b', 'b'))).toEqual([])
  expect(closeness(zoned('a', 'a', 'a'))).toEqual([])
  expect(closeness(zoned('a', 'a', 'b'), {replicas: 0, ranges: [[0, 16_383, 1, []]]})).toEqual([])
})

test('copies in one zone are a risk: wait while others are made, or ask for them', () => {
  const problem = {kind: 'one-zone', severity: 'risk', buckets: '0-16383'}
  expect(closeness(zoned('a', 'a', 'b'), {isBalancing: true})).toEqual([
    {
      ...problem,
      text: '16,384 buckets have all copies in one zone: replicas in other zones are being created. Wait for them.',
      command: 'kv cluster check --wait',
    },
  ])
  expect(closeness(zoned('a', 'a', 'b'))).toMatchObject([{...problem, command: 'kv buckets rebalance'}])
  const one = closeness(zoned('a', 'a', 'b'), {
    ranges: [
      [0, 0, 1, [2]],
      [1, 16_383, 1, [3]],
    ],
  })
  expect(one).toMatchObject([{buckets: '0', text: expect.stringMatching(/^1 bucket has all copies in one zone/)}])
})

test('while no other zone has a node that is up, one should be started there', () => {
  const down = (members: MemberState[]): MemberState[] => members.with(2, {...members[2]!, isDown: true})
  const start = 'kv node start --port 0 --join 10.0.0.1:7379'
  expect(closeness(down(zoned('a', 'a', 'rack 2')))).toMatchObject([{command: `${start} --zone 'rack 2'`}])
  // A zone that is just a host is where the node is started.
  expect(closeness(down(zoned('a', 'a', '10.0.0.3')))).toMatchObject([{command: start}])
  expect(closeness(down([1, 2, 3].map((n) => member(n, {host: n === 3 ? 'other' : 'same'}))))).toMatchObject([
    {command: start},
  ])
})

test('the table of nodes has a column for zones if somebody has named any', () => {
  const style = new Chalk({level: 0})
  const head = (members: readonly MemberState[]): string => {
    const rows = members.map((node) => ({member: node, figures: undefined, error: undefined}))
    return nodesTable(state(members), rows, style, Infinity).split('\n')[0]!
  }
  expect(head(zoned('a', 'b'))).toMatch(/ZONE$/)
  expect(head(zoned('10.0.0.1', '10.0.0.2'))).not.toContain('ZONE')
  expect(head([member(1), member(2)])).not.toContain('ZONE')
})
