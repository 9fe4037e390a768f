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
import {connectTo, fill, pipeline} from '../../node/live-node.ts'
import {needsPrograms} from '../../support/programs.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {startKv} from '../kv-command.ts'
import {Browser} from './browser.ts'
import {addressAt, largeFrame} from './large-frame.ts'
import {callOnce} from '../../support/raw-connection.ts'

const MARKUP = '<script>document.title="hit"</script><img/src=x>'
const SCREENSHOTS = process.env['KV_TESTS_SCREENSHOTS']
const SCREENS = [
  ['smallest', 320, 2_800, 'light'],
  ['narrow', 390, 2_800, 'light'],
  ['medium', 900, 1_700, 'light'],
  ['light', 1_360, 1_400, 'light'],
  ['dark', 1_360, 1_400, 'dark'],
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

  /** The page must be no wider than any of the screens, and on the small ones no table may scroll sideways. */
  async checkScreens(label: string): Promise<void> {
    const {browser} = this
    for (const [name, width, height, scheme] of SCREENS) {
      await browser.setScreen(width, height, scheme)
      expect(await browser.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
      const sideways = '[...document.querySelectorAll(".scroll")].filter((one) => one.scrollWidth > one.clientWidth)'
      if (width < 1_000) expect(await browser.evaluate(`${sideways}.map(({id}) => id)`), name).toEqual([])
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

test('the page stays truthful while nodes die and its server hangs', {timeout: 180_000}, async () => {
  needsPrograms('chromium')
  const cluster = await ProcessCluster.start(3, {standalonePort: 0, spread: 0})
  onTestFinished(() => cluster.stop())
  await cluster.settled(2)
  const [first, ...others] = cluster.nodes as [NodeProcess, ...NodeProcess[]]
  const client = await connectTo(first.standalonePort)
  for (const db of [1, 0]) {
    await client.call('SELECT', db)
    await client.call('FT.CREATE', 'shop', 'PREFIX', 1, 'item:', 'SCHEMA', 'price', 'NUMERIC')
    const items = Array.from({length: 107}, (_, i) => ['HSET', `item:${i}`, 'price', i < 100 ? i : 'free'])
    await pipeline(client, items)
  }
  await client.call('MSET', Buffer.from('café:1'), 'x'.repeat(900), Buffer.from('👩‍💻:1'), 'x'.repeat(900))
  await client.call('CONFIG', 'SET', 'slowlog-log-slower-than', 0)
  const dashboard = startKv(['dashboard', '--node', `127.0.0.1:${first.port}`, '--port', '0', '--json'])
  onTestFinished(() => void dashboard.process.kill('SIGKILL'))
  const page = await Page.open(await waitFor('its address', () => /"url":"(.*)"/.exec(dashboard.stdout())?.[1]))
  const {browser} = page
  await page.shows('#key-count', /^216 keys$/)
  for (const db of [0, 1]) await page.shows('#indexes', new RegExp(`shop\\s+db${db}\\s+100\\s+7\\b`))
  expect(await browser.evaluate('document.querySelectorAll("#indexes tbody tr").length')).toBe(2)

  await first.kill()
  await page.shows('#nodes', new RegExp(`:${first.port}\\s+down`))
  await browser.evaluate('document.querySelector("#count-keys").focus()')
  await browser.pressEnter()
  await page.shows('#keys-summary', /^216 keys in/)
  expect(await browser.textOf('#keys')).toMatch(/(?=[^]* café:\*)(?=[^]* 👩‍💻:1)/)
  expect(await browser.evaluate('document.activeElement.id')).toBe('count-keys')
  await page.shows('#moves', /^No bucket is moving/)
  await browser.setScreen(1_360, 1_400, 'light')
  const lags = '[...document.querySelectorAll("#nodes tbody tr")].map(({cells}) => cells[10].innerText).join()'
  await waitFor('no node lags', async () => /^-(,\d{1,3} B){2}$/.test(await browser.evaluate<string>(lags)))

  // Every request is slow enough for the slow log, and none of these is a client's.
  await callOnce(others[0]!.standalonePort, 'SLOWLOG', 'RESET')
  const samples: string[] = []
  for (const seen = new Set<string>(); seen.size < 8; samples.push(await browser.textOf('.chart .value')))
    seen.add(
      await waitFor('a frame', async () => ((time) => !seen.has(time) && time)(await browser.textOf('#updated'))),
    )
  expect(new Set(samples)).toEqual(new Set(['0']))
  for (const {port} of others)
    expect((await callOnce(port, 'SLOWLOG', 'GET', 100)).match(/\*\d+\r\n\$\d+\r\n(?!SLOWLOG)[A-Za-z]\S+/g)).toBe(null)
  expect(await browser.textOf('body')).not.toContain('`')

  dashboard.process.kill('SIGSTOP')
  await page.shows('#verdict', /^Disconnected/)
  dashboard.process.kill('SIGCONT')
  await page.shows('#verdict', /^At risk/)

  await Promise.all(others.map((node) => node.kill()))
  await page.shows('#verdict', /^No node answers/)
  const serving = first.start([], 120_000)
  await page.shows('#verdict', /waits for its cluster/)
  await Promise.all([serving, ...others.map((node) => node.start([]))])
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
  await page.browser.setScreen(390, 800, 'light')
  expect(await page.browser.textOf('header')).toContain('the latest has failed')
  expect(await page.browser.textOf('#indexes')).toMatch(/db1\s[^]*db12\s/)
  expect(await page.browser.textOf('#verdict')).toContain('see kv user set --help.')
  await page.checkScreens('30-nodes')
  expect(page.browser.errors).toEqual([])
})
