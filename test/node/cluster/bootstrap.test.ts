/** --bootstrap-expect on nodes with real sockets. test/e2e/bootstrap.test.ts has many rounds with processes. */
import dns from 'node:dns'
import {syncBuiltinESMExports} from 'node:module'
import {expect, onTestFinished, test, vi} from 'vitest'
import {resolveAll} from '../../../src/node/cluster/resolve-names.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {liveNode} from '../live-node.ts'
import {callOnce} from '../../support/raw-connection.ts'
import {HOST} from '../../support/cluster.ts'

/** Until the test ends, names resolve by this table and no resolver is asked. */
function fakeDns(table: Record<string, string[]>): void {
  const lookup = async (name: string): Promise<dns.LookupAddress[]> => {
    const hosts = name === HOST ? [HOST] : table[name]
    if (!hosts) throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), {code: 'ENOTFOUND'})
    return hosts.map((address) => ({address, family: address.includes(':') ? 6 : 4}))
  }
  type Done = (error: Error | null, address?: unknown, family?: number) => void
  const withCallback = (name: string, options: {all?: boolean}, done: Done): void =>
    void lookup(name).then((all) => (options.all ? done(null, all) : done(null, all[0]!.address, all[0]!.family)), done)
  vi.spyOn(dns.promises, 'lookup').mockImplementation(lookup as never)
  vi.spyOn(dns, 'lookup').mockImplementation(withCallback as never)
  syncBuiltinESMExports()
  onTestFinished(() => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  })
}

test('a name stands for all its addresses of one family', async () => {
  fakeDns({pods: ['10.0.0.2', '10.0.0.1', 'fd00::1', 'fd00::2'], one: ['::1', '127.0.0.1']})
  const named = ['pods', 'one', 'missing', '10.0.0.9'].map((host) => ({host, port: 1}))
  expect(await resolveAll(named, '0.0.0.0')).toEqual([
    {host: '10.0.0.1', port: 1, name: 'pods'},
    {host: '10.0.0.2', port: 1, name: 'pods'},
    ...named.slice(1),
  ])
  expect((await resolveAll(named.slice(0, 1), '::')).map(({host}) => host)).toEqual(['fd00::1', 'fd00::2'])
})

test('nodes wait for a name that does not resolve yet, say so, and then form one cluster', {tags: ['ci']}, async () => {
  const names: Record<string, string[]> = {a: [HOST]}
  fakeDns(names)
  const join = [
    {host: 'a', port: await freePort()},
    {host: 'b', port: await freePort()},
  ]
  const adminPorts = [await freePort(), await freePort()]
  const starts = join.map(({port}, i) =>
    liveNode({port, adminPort: adminPorts[i]!, peerPort: 0, join, bootstrapExpect: 2}),
  )
  const reply = await waitFor('the first node says what it waits for', async () => {
    const text = await callOnce(join[0]!.port, 'SET', 'k', 'v').catch(() => '')
    return text.includes('found') && text
  })
  expect(reply).toMatch(/^-LOADING waiting to create or join a cluster: found 1 of 2 nodes; b:\d+: /)
  const metrics = await (await fetch(`http://${HOST}:${adminPorts[0]}/metrics`)).text()
  for (const name of ['joined', 'lease_held', 'buckets_served']) expect(metrics).toContain(`\nkv_cluster_${name} 0\n`)
  names['b'] = [HOST]
  await Promise.all(starts)
  const states = await Promise.all(join.map(({port}) => callOnce(port, 'CLUSTER', 'PEERS')))
  expect(new Set(states.map((text) => /"clusterId":"(\w{40})"/.exec(text)![1])).size).toBe(1)
})
