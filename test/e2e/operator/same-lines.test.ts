/** The same three lines bring the same cluster back, after every kind of stop and in any order. */
import {expect, test} from 'vitest'
import {kv} from '../../cli/kv-command.ts'
import {waitFor} from '../../support/wait.ts'
import {expectBack, greet, untilJoined, stopAndStart, type Way} from './same-lines.ts'
import {PATIENCE, killAll, threeLines, type Line} from './support.ts'

const LONG = {tags: ['release'], timeout: 600_000}

// The node that has created the cluster is 0. It comes first, second and last, and so does the node that stops last.
test.each<[Way, string, string[]]>([
  ['Ctrl-C', '210', ['012', '210']],
  ['kill -9', '102', ['021']],
  ['a stop for a restart', '012', ['102']],
  ['kv cluster stop', '201', ['120']],
])('the cluster is back after %s in the order %s, and starts in the orders %j', LONG, stopAndStart)

test('after Ctrl-C, the first two nodes say that they wait for the third', LONG, async () => {
  const {lines} = await threeLines()
  const [first, second, third] = lines as [Line, Line, Line]
  const identity = await greet(lines)
  for (const line of lines) expect(await line.end('SIGINT')).toBe(0)
  await first.start()
  await second.start()
  const reason = `this node handed its data to ${third.address} when it stopped. Start ${third.address} as before`
  await waitFor('the second names the third', () => second.child.stderr().includes(reason), PATIENCE)
  const alone = `Start ${third.address} as before`
  await waitFor('the first names only the third', () => first.child.stderr().includes(alone), PATIENCE)
  const check = await kv(['cluster', 'check', '--node', first.address])
  expect([check.exit, check.stdout]).toEqual([3, expect.stringContaining(`start ${third.address} as before`)])
  expect(check.stdout).toContain(`kv node start --port ${third.port} --standalone-port ${third.standalonePort} `)
  expect(check.stdout).not.toContain('cluster recover')
  await third.start()
  await expectBack(lines, identity)
})

test('a node that loses its majority names the nodes to start', LONG, async () => {
  const [first, ...others] = (await threeLines()).lines as [Line, Line, Line]
  const hasLogged = (text: string): Promise<boolean> =>
    waitFor(text, () => first.child.stderr().includes(text), PATIENCE)
  await killAll(others)
  await hasLogged('this node serves nothing until it reaches more than half of the voters')
  for (const {address} of others) expect(first.child.stderr().split('half of the voters').at(-1)).toContain(address)
  await others[0].start()
  await hasLogged('the wait is over')
})

test('a cluster without journals comes back empty, with the flags of its first line', LONG, async () => {
  const {lines} = await threeLines('--fsync', 'no')
  for (const line of lines) await line.end('SIGINT')
  for (const line of lines) await line.start()
  expect(await untilJoined(lines)).toMatchObject({fsync: 'no', spread: {tag: 0, phase: 'done'}})
})
