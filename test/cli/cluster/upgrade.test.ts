import {expect, test} from 'vitest'
import {requireLevel, requireRolling} from '../../../src/cli/cluster/upgrade.ts'

test('a cluster below level 9 is told the offline way, before any node is restarted', () => {
  const offline = {code: 'E_LEVEL', hint: expect.stringContaining('Stop all nodes') as string}
  expect(() => requireRolling(8)).toThrow(expect.objectContaining(offline))
  expect(() => requireLevel({now: 8, newest: 8, late: []})).toThrow(expect.objectContaining(offline))
  expect(() => requireRolling(9)).not.toThrow()
})

test('nodes that all run 0.9 may still raise a lower level', () => {
  expect(() => requireLevel({now: 8, newest: 9, late: []})).not.toThrow()
})
