/**
 * Clients move money between accounts in many buckets. Every reader and every file must find the same total.
 *
 * @module-tag release
 */
import {mkdirSync, renameSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {pipeline, ProxyProcess} from '../../proxy/proxy-process.ts'
import {callOnce, rawConnection, withConnection, type Arg, type RawConnection} from '../../support/raw-connection.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {Trial} from './support.ts'
import type {PlainReply} from '../../support/plain-reply.ts'

const LONG = {timeout: 300_000}
const ACCOUNTS = Array.from({length: 10}, (_, i) => `account:${i}`)
const SCRIPT = "redis.call('DECRBY', KEYS[1], 3) return redis.call('INCRBY', ARGV[1], 3)"

const totalOf = (reply: PlainReply | undefined): number =>
  (reply as string[]).reduce((sum, one) => sum + Number(one), 0)

class Bank {
  /** By client. */
  readonly transfers: number[]
  #isOpen = true
  readonly #ended: Promise<unknown>

  constructor(port: number, clients: number) {
    this.transfers = new Array<number>(clients).fill(0)
    this.#ended = Promise.all(this.transfers.map((_, i) => withConnection(port, (one) => this.#work(one, i))))
    this.#ended.catch(() => undefined)
    onTestFinished(() => void (this.#isOpen = false))
  }

  async #work(connection: RawConnection, client: number): Promise<void> {
    for (let turn = client; this.#isOpen; turn++, this.transfers[client]!++) {
      const [from, to] = [ACCOUNTS[turn % 10]!, ACCOUNTS[(turn * 7 + client) % 10]!]
      const transfer: (string | Arg[])[] =
        turn % 2 === 0 ? ['MULTI', `DECRBY ${from} 5`, `INCRBY ${to} 5`, 'EXEC'] : [['EVAL', SCRIPT, 1, from, to]]
      expect(totalOf((await pipeline(connection, ...transfer, ['MGET', ...ACCOUNTS])).at(-1))).toBe(0)
    }
  }

  /** Resolves when every client has made more transfers. */
  async goesOn(count = 3): Promise<void> {
    const before = [...this.transfers]
    const hasAll = (): boolean => this.transfers.every((now, i) => now >= before[i]! + count)
    await Promise.race([waitFor('every client makes transfers', hasAll, {timeoutMs: 60_000}), this.#ended])
  }

  /** Throws if a client has seen an error or a wrong total. */
  async close(): Promise<void> {
    this.#isOpen = false
    await this.#ended
  }
}

async function expectWhole(trial: Trial): Promise<void> {
  const balances = await trial.send(['MGET', ...ACCOUNTS])
  expect(balances).not.toContain(null)
  expect(totalOf(balances)).toBe(0)
}

async function expectLoadsWhole(...paths: string[]): Promise<void> {
  const loaded = await Trial.start({spread: 0, load: paths}, 1)
  await expectWhole(loaded)
  await loaded.cluster.stop()
}

test(
  'none of 50 clients starves on 10 hot keys, and none sees half a transfer while nodes are killed',
  LONG,
  async () => {
    const {cluster} = await Trial.start({spread: 0})
    const proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
    onTestFinished(() => proxy.stop())
    const bank = new Bank(proxy.port, 50)
    await bank.goesOn(10)
    expect(Math.min(...bank.transfers)).toBeGreaterThan(Math.max(...bank.transfers) / 3)
    for (const node of cluster.nodes) {
      await node.kill()
      await bank.goesOn()
      await node.start(cluster.ports)
      await cluster.settled(2)
    }
    await bank.close()
  },
)

test('a backup, an export and the data dirs after a kill of all nodes have whole transfers', LONG, async () => {
  const trial = await Trial.start({spread: 0})
  const {cluster} = trial
  const [backup, exported] = ['backup', 'dump.rdb'].map((name) => join(tempDir('bank').path, name)) as [string, string]
  const bank = new Bank(trial.port, 8)
  await bank.goesOn(10)
  await trial.succeed('backup', backup)
  await trial.succeed('export', exported)
  await bank.goesOn()
  await Promise.all(cluster.nodes.map((node) => node.kill()))
  for (const paths of [[backup], [exported], cluster.nodes.map(({options}) => options.dataDir!)])
    await expectLoadsWhole(...paths)
  await Promise.all(cluster.nodes.map((node) => node.start(cluster.ports)))
  await cluster.settled(2)
  await expectWhole(trial)
})

test('the savefiles that are written during transfers have whole ones', LONG, async () => {
  const trial = await Trial.start({spread: 0})
  const {nodes} = trial.cluster
  const files = nodes.map(({options}) => join(options.dataDir!, 'dump.save'))
  const saveOn = async (port: number): Promise<void> => expect(await callOnce(port, 'SAVE')).toBe('+OK\r\n')
  await trial.fill(50_000)
  const bank = new Bank(trial.port, 8)
  await bank.goesOn(10)
  await saveOn(nodes[1]!.standalonePort)
  await expectLoadsWhole(...files)
  for (const {port} of nodes) await saveOn(port)
  await expectLoadsWhole(...files)
  await Promise.all(nodes.map(({port}) => saveOn(port)))
  await bank.close()
  await expectLoadsWhole(...files)
})

test(
  'a save that fails on one master fails on all, and its files do not load as if they were whole',
  LONG,
  async () => {
    const trial = await Trial.start({spread: 0})
    const {nodes} = trial.cluster
    const files = nodes.map(({options}) => join(options.dataDir!, 'dump.save'))
    const failing = files[1]!
    await trial.send('SAVE')
    expect(await trial.send('INFO persistence')).toContain('rdb_changes_since_last_save:0')
    renameSync(failing, `${failing}.old`)
    mkdirSync(failing)
    await expect(trial.send('SAVE')).rejects.toThrow(/has not written its own/)
    for (const {port} of nodes)
      await waitFor('it shows', async () => (await callOnce(port, 'INFO', 'persistence')).includes('bgsave_status:err'))
    files[1] = `${failing}.old`
    expect(await trial.run('log', 'verify', ...files)).toMatchObject({exit: 3})
    expect((await trial.run('restore', ...files)).stderr).toContain('different moments')
    await expect(Trial.start({load: files}, 1)).rejects.toThrow(/different moments/)
  },
)

test('a node saves although another master is frozen', LONG, async () => {
  const {nodes} = (await Trial.start({spread: 0})).cluster
  nodes[0]!.signal('SIGSTOP')
  onTestFinished(() => nodes[0]!.signal('SIGCONT'))
  expect(await callOnce(nodes[1]!.port, 'SAVE')).toBe('+OK\r\n')
})

test('a search is answered while transactions hold its keys all the time', LONG, async () => {
  const trial = await Trial.start({spread: 0})
  await trial.send('FT.CREATE owners PREFIX 1 { SCHEMA name TAG', ...ACCOUNTS.map((one) => `HSET {${one}} name Ada`))
  const bank = new Bank(trial.port, 30)
  const searcher = await rawConnection(trial.port)
  onTestFinished(() => searcher.close())
  await bank.goesOn()
  for (let i = 0; i < 20; i++)
    expect(await pipeline(searcher, 'FT.SEARCH owners @name:{Ada} LIMIT 0 0', 'DBSIZE')).toEqual([['10'], '20'])
  await bank.close()
})

test.each([2, 3])('a search in a transaction or script sees its changes, in RESP%i', LONG, async (proto) => {
  const trial = await Trial.start({spread: 0})
  await trial.send('FT.CREATE owners SCHEMA name TAG', ...ACCOUNTS.map((one) => `HSET ${one} name Ada`))
  const count = 'FT.SEARCH owners @name:{Ada} LIMIT 0 0'
  const listing = 'FT.SEARCH owners @name:{Bob} SORTBY name'
  const changes = ['HSET account:1 name Bob', 'DEL account:2', 'PEXPIREAT account:3 1']
  const script = "redis.call('HSET', 'new', 'name', 'Ada') return redis.call('FT.SEARCH', 'owners', '*', 'LIMIT', 0, 0)"
  await withConnection(trial.port, async (client) => {
    const send = async (...lines: (string | Arg[])[]): Promise<unknown> => (await pipeline(client, ...lines)).at(-1)
    await send(`HELLO ${proto}`, 'SELECT 1')
    const before = await trial.send(count)
    const replies = await send('MULTI', 'SELECT 0', ...changes, count, listing, 'EXEC')
    const after = await pipeline(client, count, listing)
    expect(replies).toEqual(['OK', '0', '1', '1', ...after])
    expect([before, await trial.send(count)]).toEqual([['10'], ['7']])
    expect(await send(['EVAL', script, 0])).toEqual(['9'])
    await expect(send('MULTI', 'FT.INFO none', 'EXEC')).rejects.toThrow('Unknown index name')
    expect(await send('MULTI', 'FLUSHDB', 'EXEC', 'FT._LIST')).toEqual([])
  })
})
