/**
 * `kv dashboard` in Chromium, beside real nodes that are killed and started again. With KV_TESTS_SCREENSHOTS=FOLDER it
 * also saves pictures of the page.
 *
 * @module-tag release
 */
import {mkdirSync, writeFileSync} from 'node:fs'
import {expect, onTestFailed, onTestFinished, test} from 'vitest'
import {PageServer} from '../../../src/cli/dashboard/page-server.ts'
import {ProcessCluster, type NodeProcess} from '../../e2e/support/processes.ts'
import {connectTo, fill} from '../../node/live-node.ts'
import {needsPrograms} from '../../support/programs.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {startKv} from '../kv-command.ts'
import {Browser} from './browser.ts'
import {addressAt, largeFrame} from './large-frame.ts'

const MARKUP = '<script>document.title="hit"</script><img/src=x>'
const SCREENSHOTS = process.env['KV_TESTS_SCREENSHOTS']
const SCREENS = [
  ['narrow', 360, 2_400, 'light'],
  ['medium', 900, 1_700, 'light'],
  ['light', 1_360, 1_300, 'light'],
  ['dark', 1_360, 1_300, 'dark'],
] as const

class Page {
  readonly browser = new Browser(tempDir('browser').path)

  static async open(url: string): Promise<Page> {
    const page = new Page()
    onTestFinished(() => page.browser.close())
    await page.browser.open(url)
    return page
  }

  async shows(selector: string, pattern: RegExp): Promise<void> {
    const isShown = async (): Promise<boolean> => pattern.test(await this.browser.textOf(selector))
    await waitFor(`${selector} shows ${pattern}`, isShown, {timeoutMs: 60_000}).catch(async (error: unknown) => {
      throw new Error(`${String(error)}. It shows: ${await this.browser.textOf(selector)}`)
    })
  }

  /** Kills the node. Resolves with the ms until the page shows that, both in the list of nodes and in the verdict. */
  async timeKill(victim: NodeProcess): Promise<number> {
    const killedMs = performance.now()
    await victim.kill()
    await this.shows('#nodes', new RegExp(`:${victim.port}\\s+(no answer|down)`))
    await this.shows('#verdict', /^(At risk|Unhealthy)[^]*\n\S*kv /)
    return Math.round(performance.now() - killedMs)
  }

  /** The page must be no wider than any of the screens. */
  async checkScreens(label: string): Promise<void> {
    const {browser} = this
    for (const [name, width, height, scheme] of SCREENS) {
      await browser.setScreen(width, height, scheme)
      expect(await browser.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
      if (!SCREENSHOTS) continue
      // The canvases take the new colours with the next frame.
      const updated = await browser.textOf('#updated')
      await waitFor('the next frame', async () => (await browser.textOf('#updated')) !== updated)
      mkdirSync(SCREENSHOTS, {recursive: true})
      writeFileSync(`${SCREENSHOTS}/${label}-${name}.png`, await browser.screenshot())
    }
    expect(await browser.evaluate('getComputedStyle(document.body).backgroundColor')).toBe('rgb(14, 17, 23)')
  }
}

test('the page shows a kill within 2 s, the recovery, an outage, and names as text', {timeout: 180_000}, async () => {
  needsPrograms('chromium')
  const cluster = await ProcessCluster.start(3, {standalonePort: 0})
  onTestFinished(() => cluster.stop())
  await cluster.settled(2)
  const ports = cluster.ports
  const victim = cluster.nodes[0]!
  const dashboard = startKv(['dashboard', '--node', `127.0.0.1:${victim.port}`, '--port', '0', '--json'])
  onTestFinished(() => void dashboard.process.kill('SIGKILL'))
  onTestFailed(() => console.log(`kv dashboard printed: ${dashboard.stdout()}${dashboard.stderr()}`))
  const page = await Page.open(await waitFor('its address', () => /"url":"(.*)"/.exec(dashboard.stdout())?.[1]))
  const {browser} = page
  await page.shows('#verdict', /^Healthy\s*3 nodes/)

  const client = await connectTo(victim.standalonePort)
  await fill(client, 1_000)
  await client.call('CLIENT', 'SETNAME', '<b>name</b>')
  await client.call('EVAL', 'for i = 1, 1e7 do end', 1, MARKUP)
  await page.shows('#slow-log', /<b>name<\/b>/)
  expect(await browser.textOf('#slow-log')).toContain(MARKUP)
  await client.call('SET', MARKUP, 'v'.repeat(10_000))
  await browser.evaluate('document.querySelector("#count-keys").click()')
  await page.shows('#keys-summary', /^1,001 keys in/)
  expect(await browser.textOf('#keys')).toMatch(/key:\*\s+1,000[^]*<script>document/)
  expect(await browser.textOf('#backup')).toBe('no backup yet')
  expect(await browser.evaluate('document.querySelectorAll("main script, main img, main b").length')).toBe(0)

  const shownMs = await page.timeKill(victim)
  console.log(`the page showed the kill after ${shownMs} ms`)
  expect(shownMs).toBeLessThan(2_000)
  await page.shows('#events', new RegExp(`failed over from 127.0.0.1:${victim.port}`))
  await page.checkScreens('3-nodes-one-down')
  await victim.start(ports)
  await page.shows('#events', /has restarted and is back/)
  await page.shows('#verdict', /^Healthy/)
  await page.checkScreens('3-nodes')

  await cluster.stop()
  await page.shows('#verdict', /^No node answers/)
  await page.checkScreens('3-nodes-all-down')
  await Promise.all(cluster.nodes.map((node) => node.start([])))
  await page.shows('#verdict', /^Healthy/)
  expect(browser.errors).toEqual([])

  dashboard.process.kill('SIGINT')
  expect(await dashboard.exited).toBe(0)
  await page.shows('#verdict', /^Disconnected/)
})

test('the page fits 30 nodes, and one that is down is the first in the list', async () => {
  needsPrograms('chromium')
  const server = new PageServer(
    () => null,
    () => Promise.resolve('There is no cluster.'),
  )
  const timer = setInterval(() => server.send(largeFrame(30, 20)), 200)
  onTestFinished(() => {
    clearInterval(timer)
    server.close()
  })
  const page = await Page.open(await server.listen(0))
  await page.shows('#verdict', /^At risk/)
  expect(await page.browser.evaluate('document.querySelectorAll("#nodes tbody tr").length')).toBe(30)
  expect(await page.browser.textOf('#node-count')).toBe('30')
  expect(await page.browser.textOf('#nodes tbody tr')).toContain(addressAt(20))
  await page.checkScreens('30-nodes')
  expect(page.browser.errors).toEqual([])
})
