/**
 * `kv dashboard` in Chromium, beside three real nodes that are killed and started again.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {ProcessCluster} from '../../e2e/support/processes.ts'
import {connectTo} from '../../node/live-node.ts'
import {needsPrograms} from '../../support/programs.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {startKv} from '../kv-command.ts'
import {Browser} from './browser.ts'

const MARKUP = '<script>document.title="hit"</script><img/src=x>'

test('the page shows a kill within 2 s, the recovery, an outage, and names as text', {timeout: 120_000}, async () => {
  needsPrograms('chromium')
  const cluster = await ProcessCluster.start(3, {standalonePort: 0})
  onTestFinished(() => cluster.stop())
  await cluster.settled(2)
  const ports = cluster.ports
  const victim = cluster.nodes[0]!
  const dashboard = startKv(['dashboard', '--node', `127.0.0.1:${victim.port}`, '--port', '0', '--json'])
  onTestFinished(() => void dashboard.process.kill('SIGKILL'))
  const browser = new Browser(tempDir('browser').path)
  onTestFinished(() => browser.close())
  await browser.open(await waitFor('its address', () => /"url":"(.*)"/.exec(dashboard.stdout())?.[1]))
  const shows = (selector: string, pattern: RegExp): Promise<unknown> =>
    waitFor(`${selector} shows ${pattern}`, async () => pattern.test(await browser.textOf(selector)), {
      timeoutMs: 30_000,
    })
  await shows('#verdict', /^Healthy\s*3 nodes/)

  const client = await connectTo(victim.standalonePort)
  await client.call('CLIENT', 'SETNAME', '<b>name</b>')
  await client.call('EVAL', 'for i = 1, 1e7 do end', 1, MARKUP)
  await shows('#slow-log', /<b>name<\/b>/)
  expect(await browser.textOf('#slow-log')).toContain(MARKUP)
  expect(await browser.evaluate('document.querySelectorAll("main script, main img, main b").length')).toBe(0)

  const killedMs = performance.now()
  await victim.kill()
  await shows('#nodes', new RegExp(`:${victim.port}\\s+(no answer|down)`))
  await shows('#verdict', /^(At risk|Unhealthy)[^]*\n\S*kv /)
  const shownMs = performance.now() - killedMs
  console.log(`the page showed the kill after ${Math.round(shownMs)} ms`)
  expect(shownMs).toBeLessThan(2_000)
  await shows('#events', new RegExp(`failed over from 127.0.0.1:${victim.port}`))
  for (const width of [1_280, 900, 360]) {
    await browser.setScreen(width, 800, 'dark')
    expect(await browser.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
  }
  expect(await browser.evaluate('getComputedStyle(document.body).backgroundColor')).toBe('rgb(14, 17, 23)')
  await victim.start(ports)
  await shows('#events', /has restarted and is back/)
  await shows('#verdict', /^Healthy/)

  await cluster.stop()
  await shows('#verdict', /^No node answers/)
  await Promise.all(cluster.nodes.map((node) => node.start([])))
  await shows('#verdict', /^Healthy/)
  expect(browser.errors).toEqual([])

  dashboard.process.kill('SIGINT')
  expect(await dashboard.exited).toBe(0)
  await shows('#verdict', /^Disconnected/)
})
