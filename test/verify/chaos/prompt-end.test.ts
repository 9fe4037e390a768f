/** When a run is over, nothing that still waits keeps its process alive. */
import {expect, test} from 'vitest'
import {run} from '../../support/child.ts'

const FOREVER_MS = 1e9

test.each([
  ['a timer of the clock', 'clock', `startClock().after(${FOREVER_MS}, () => {})`],
  ['a step that hangs', 'deadline', `endsWithin(${FOREVER_MS}, new Promise(() => {}))`],
  ['a cluster that does not get well', 'drivers/cluster', `untilWell(async () => ['ill'], () => 0, ${FOREVER_MS})`],
  ['buckets that take no write', 'run/writable-buckets', "writeAll({addresses: () => []}, ['a'], () => false)"],
])('%s', async (_, file, call) => {
  const name = call.slice(0, call.indexOf('('))
  const source = `import {${name}} from '${new URL(`../../../src/verify/chaos/${file}.ts`, import.meta.url).href}'; void ${call}`
  expect(await run(process.execPath, ['--input-type=module', '-e', source])).toMatchObject({exit: 0, stderr: ''})
})
