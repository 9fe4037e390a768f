import {expect, test} from 'vitest'
import {FailedMasters} from '../../../../src/core/cluster/map/failed-masters.ts'
import {addCopies, down, makeMap, makeMember, moveMaster, must, nodeId, up} from '../make.ts'
import type {MapEntry} from '../../../../src/core/cluster/map/entry.ts'

/** Node 0 is master of bucket 0, and nodes 1, 2 and 3 take over in that order. */
function watch(isBusy = false) {
  const map = makeMap(4, 3)
  addCopies(map, '0', 1, 2, 3)
  const failed = new FailedMasters(() => isBusy)
  failed.follow(map, null, 0)
  const hasOneSurvivedAfter = (...entries: readonly MapEntry[]): boolean => {
    for (const entry of entries) failed.follow(map, must(map.apply(entry)).buckets, 0)
    return failed.hasOneSurvived(map, 0)
  }
  return {map, failed, hasOneSurvivedAfter}
}

test.each([0, 1])('failed master %i is back once it is up again', (n) => {
  const {hasOneSurvivedAfter} = watch()
  expect(hasOneSurvivedAfter(down(0), down(1))).toBe(false)
  expect(hasOneSurvivedAfter(up(n))).toBe(true)
})

test.each([
  ['still answered', 'silent', 329, true],
  ['had stopped answering', 'silent', 830, false],
  ['had closed its connection', 'disconnected', 274, false],
])('whether a master that %s when it went down has survived', (_, cause, durationMs, hasSurvived) => {
  const {map, hasOneSurvivedAfter} = watch()
  map.history.add({kind: 'node-down', time: 0, text: '', nodeId: nodeId(1), cause, durationMs})
  expect(hasOneSurvivedAfter(down(0), down(1))).toBe(hasSurvived)
  expect(hasOneSurvivedAfter({type: 'joined', member: makeMember(1, 2)})).toBe(false)
})

test('only the last two failed masters count', () => {
  const {hasOneSurvivedAfter} = watch()
  expect(hasOneSurvivedAfter(down(0), up(0), down(1), down(2))).toBe(false)
})

test('a master that has restarted is not back', () => {
  const {hasOneSurvivedAfter} = watch()
  expect(hasOneSurvivedAfter(down(0), down(1), {type: 'joined', member: makeMember(0, 2)})).toBe(false)
})

test('a master that was busy is not back', () => {
  const {hasOneSurvivedAfter} = watch(true)
  expect(hasOneSurvivedAfter(down(0), down(1), up(0), up(1))).toBe(false)
})

test('a master that has handed its bucket over has not failed', () => {
  const {map, failed, hasOneSurvivedAfter} = watch()
  expect(hasOneSurvivedAfter(down(0), down(1))).toBe(false)
  moveMaster(map, '0', 3)
  failed.follow(map, [0], 0)
  expect(hasOneSurvivedAfter()).toBe(false)
})

test('a node that may have missed failures forgets the earlier ones', () => {
  const {map, failed, hasOneSurvivedAfter} = watch()
  expect(hasOneSurvivedAfter(down(0), up(0))).toBe(true)
  failed.follow(map, null, 0)
  expect(hasOneSurvivedAfter()).toBe(false)
})

test('only failures since a time count, and a node vouches for no time that it has missed', () => {
  const {map, failed} = watch()
  const answers = (...times: number[]): boolean[] => times.map((since) => failed.isAtMostOneSince(0, since))
  failed.follow(map, must(map.apply(down(0))).buckets, 100)
  expect(answers(-1, 50)).toEqual([false, true])
  failed.follow(map, must(map.apply(down(1))).buckets, 200)
  expect(answers(50, 150)).toEqual([false, true])
  failed.follow(map, null, 300)
  expect(answers(250, 350)).toEqual([false, true])
})
