import {expect, test} from 'vitest'
import {databaseOf, storedKey, withoutTags} from '../../../src/verify/workload/databases.ts'
import {StandaloneWatch} from '../../../src/verify/chaos/clients/standalone-watch.ts'
import {transfer} from '../../../src/verify/workload/scripts.ts'
import type {FaultKind, FaultRecord} from '../../../src/verify/chaos/driver.ts'

const address = {host: '127.0.0.1', port: 1}

function fault(kind: FaultKind, place = 'n1', beganMs = 1_000): FaultRecord {
  return {kind, places: [place], beganMs, endedMs: beganMs + 2_000, note: '', error: ''}
}

test('keys that are used together have one database, and no hash tag', () => {
  expect(withoutTags(['MGET', '{pair:1}a', '{pair:1}b'])).toEqual(['MGET', '(pair:1)a', '(pair:1)b'])
  expect(storedKey('{pair:1}a', {isStandalone: true})).toBe(`{${databaseOf('pair:1')}}(pair:1)a`)
  expect(withoutTags(['JSON.SET', '{j}', '$', '{"n":0}'])).toEqual(['JSON.SET', '(j)', '$', '{"n":0}'])
  expect(withoutTags(transfer('pair:1', 5))[1]).toContain("'(' .. KEYS[1] .. ')'")
})

test('a redirect is a violation during any fault', () => {
  const watch = new StandaloneWatch({faults: [fault('kill')]}, () => 2_000)
  watch.complain({text: 'CLUSTERDOWN The cluster is down', addresses: [address]})
  expect(watch.checks()[0]!.result).toBe('ok')
  watch.complain({text: 'MOVED 1 a:1', addresses: [address]})
  expect(watch.checks()[0]!.result).toBe('wrong')
})

test('the gap is that of kills without another fault', () => {
  let nowMs = 0
  const faults = [fault('kill'), fault('kill', 'n1', 9_000), fault('partition', 'n1', 9_000)]
  const watch = new StandaloneWatch({faults}, () => nowMs)
  for (nowMs of [990, 1_010, 2_610, 8_990, 14_000]) watch.ended({key: 'a', outcome: 'ok', isRead: false})
  expect(watch.checks().at(-1)!.detail).toMatch(/^1 kill .* worst 1,600 ms; the target on an idle machine is 1,500 ms$/)
})
