import {expect, test} from 'vitest'
import {byCause, rootCauses} from '../../../src/cli/check/root-cause.ts'
import {startCommand} from '../../../src/cli/check/start-command.ts'
import type {Problem} from '../../../src/cli/check/problem.ts'

/** A kind that ends with `!` is an outage. */
function problems(kinds: string): Problem[] {
  return kinds.split(' ').map((kind) => ({
    kind: kind.replace('!', ''),
    severity: kind.endsWith('!') ? 'outage' : 'risk',
    text: '',
    command: '',
  }))
}

test.each([
  ['down! under-replicated no-leader! no-link no-answer no-answer', 'no-leader'],
  ['acl-file no-answer no-leader!', 'no-leader acl-file'],
  ['under-replicated node-away', 'node-away'],
  ['under-replicated too-few-nodes node-down', 'node-down under-replicated'],
  ['not-admitted node-down', 'not-admitted node-down'],
])('of %s, a person sees %s', (found, shown) => {
  const all = byCause(problems(found))
  expect(rootCauses(all).map(({kind}) => kind)).toEqual(shown.split(' '))
  expect(all).toHaveLength(problems(found).length)
})

test('a start line has the ports of the node', () => {
  expect(startCommand({host: '127.0.0.1', port: 7380, standalonePort: 6380}, {host: '127.0.0.1', port: 7379})).toBe(
    'kv node start --port 7380 --standalone-port 6380 --data-dir DIR --join 127.0.0.1:7379',
  )
})
