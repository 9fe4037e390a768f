/** The evidence that the tester collects after a wrong reply. */
import {expect, onTestFinished, test} from 'vitest'
import {gatherEvidence} from '../../../src/verify/chaos/run/evidence.ts'
import {startScriptedServer} from '../../client/scripted-server.ts'
import type {Finding} from '../../../src/verify/checker/history.ts'
import type {Driver, Place} from '../../../src/verify/chaos/driver.ts'

test('has the values on running nodes that the tester did not start', async () => {
  const replies: Record<string, string> = {READONLY: '+OK\r\n', TYPE: '+string\r\n', GET: '$2\r\nv1\r\n'}
  const server = await startScriptedServer(([name]) => replies[name!])
  onTestFinished(() => server.stop())
  const places: Place[] = [
    {name: 'n1', address: server.address, state: 'up', pid: null},
    {name: 'n2', address: server.address, state: 'down', pid: null},
  ]
  const driver = {places, faults: [], describe: async () => null} as Partial<Driver> as Driver
  const finding: Finding = {rule: 'register', key: 'k', reason: 'stale', operations: []}
  expect((await gatherEvidence(driver, [finding])).values).toEqual({k: {n1: 'v1'}})
})
