/** INFO, CLUSTER and the others that describe a node which is a cluster of one. */
import {describe, expect, it} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {ROLE_FOREIGN} from '../../../../src/core/cluster/replication/roles.ts'
import {Stage, START_MS, type Client, type Plain} from '../../server-support.ts'

const NODE_ID = 'ab'.repeat(20)

/** Sections of INFO: title -> field -> value. */
function sections(text: Plain): Map<string, Record<string, string>> {
  const parts = String(text).split('\r\n\r\n')
  return new Map(
    parts.map((part) => {
      const [title, ...lines] = part.trimEnd().split('\r\n')
      return [
        title!.replace('# ', ''),
        Object.fromEntries(lines.map((line) => line.split(/:(.*)/s).slice(0, 2) as [string, string])),
      ]
    }),
  )
}

describe('INFO', () => {
  it('has the sections and fields that redis_exporter and dashboards read', () => {
    const stage = new Stage()
    const client = stage.connect()
    for (const args of [
      ['SET', 'a', '1'],
      ['SET', 'b', '2', 'EX', '100'],
      ['GET', 'a'],
      ['GET', 'none'],
    ])
      client.call(...args)
    const text = client.call('INFO')
    expect(String(text)).toMatch(/^# Server\r\nredis_version:7\.4\.0\r\n/)
    const info = sections(text)
    expect([...info.keys()]).toEqual(
      'Server Clients Memory Persistence Stats Replication Datalog CPU Modules Errorstats Cluster Keyspace'.split(' '),
    )
    expect(info.get('Server')).toMatchObject({
      ...{kv_version: '0.10.0', redis_mode: 'cluster', process_id: '4321', tcp_port: '7379', uptime_in_seconds: '100'},
      ...{run_id: 'cd'.repeat(20), server_time_usec: `${START_MS}000`},
    })
    expect(info.get('Clients')).toMatchObject({connected_clients: '1', maxclients: '1000', blocked_clients: '0'})
    expect(info.get('Memory')).toMatchObject({
      used_memory_rss: '50000000',
      maxmemory: '0',
      maxmemory_policy: 'noeviction',
    })
    expect(Number(info.get('Memory')!['used_memory'])).toBeGreaterThan(0)
    expect(info.get('Persistence')).toMatchObject({
      loading: '0',
      rdb_changes_since_last_save: '5',
      rdb_last_bgsave_status: 'ok',
    })
    expect(info.get('Stats')).toMatchObject({
      ...{
        total_connections_received: '11',
        rejected_connections: '2',
        client_output_buffer_limit_disconnections: '3',
        total_commands_processed: '4',
        eventloop_cycles: '70',
        instantaneous_eventloop_duration_usec: '150',
      },
      ...{
        instantaneous_ops_per_sec: '55',
        keyspace_hits: '1',
        keyspace_misses: '1',
        expired_keys: '0',
        evicted_keys: '0',
      },
    })
    expect(info.get('Replication')).toMatchObject({role: 'master', connected_slaves: '0', master_repl_offset: '2'})
    expect(info.get('CPU')).toMatchObject({used_cpu_sys: '0.250000', used_cpu_user: '1.500000'})
    expect(info.get('Cluster')).toEqual({cluster_enabled: '1'})
    expect(info.get('Keyspace')).toEqual({db0: 'keys=2,expires=1,avg_ttl=100000'})
  })

  it('has what dashboards and RedisInsight show beside that', () => {
    const stage = new Stage()
    const client = stage.connect()
    client.call('SET', 'k', 'v'.repeat(100_000))
    stage.pass(100)
    client.call('DEL', 'k')
    client.call('WATCH', '{a}1', '{a}2')
    stage.connect().send('SUBSCRIBE', 'news')
    const info = sections(client.call('INFO'))
    const {used_memory, used_memory_peak, ...memory} = info.get('Memory')!
    expect(Number(used_memory_peak)).toBeGreaterThan(Number(used_memory) + 100_000)
    expect(memory).toMatchObject({
      ...{total_system_memory: '8000000000', total_system_memory_human: '7.45G', used_memory_dataset_perc: '100.00%'},
      ...{used_memory_peak_perc: expect.stringMatching(/^\d{1,2}\.\d\d%$/), mem_cluster_links: '0'},
    })
    expect(info.get('Server')).toMatchObject({os: 'Linux 6.1.0 x86_64', listener0: 'name=tcp,bind=,port=7379'})
    expect(info.get('Clients')).toMatchObject({
      ...{connected_clients: '2', cluster_connections: '0', pubsub_clients: '1'},
      ...{watching_clients: '1', total_watched_keys: '2'},
    })
    expect(info.get('Persistence')).toMatchObject({
      ...{rdb_saves: '2', rdb_last_bgsave_time_sec: '3', rdb_current_bgsave_time_sec: '-1'},
    })
    expect(info.get('Stats')).toMatchObject({instantaneous_input_kbps: '2.00', instantaneous_output_kbps: '1.50'})
    expect(info.get('CPU')).toMatchObject({used_cpu_user_main_thread: '1.000000', used_cpu_sys_children: '0.000000'})
  })

  it('counts errors by their first word, wherever they come from', () => {
    const stage = new Stage()
    const client = stage.connect()
    client.call('HSET', 'map', 'f', 'v')
    const wrong = [
      ...[['NOSUCH'], ['CONFIG', 'NOSUCH'], ['GET'], ['GET', 'map'], ['MSET', 'a', '1', 'b', '2'], ['EXEC']],
      ...[['RESTORE', 'k', '0', 'x'], ['MULTI'], ['INCR', 'map'], ['EXEC'], ['MULTI'], ['NOSUCH'], ['EXEC']],
    ]
    for (const args of wrong) client.call(...args)
    expect(sections(client.call('INFO', 'errorstats')).get('Errorstats')).toEqual({
      ...{errorstat_CROSSSLOT: 'count=1', errorstat_ERR: 'count=6', errorstat_EXECABORT: 'count=1'},
      ...{errorstat_WRONGTYPE: 'count=2'},
    })
    expect(client.call('INFO', 'stats')).toContain('total_error_replies:10\r\n')
    const stats = sections(client.call('INFO', 'commandstats')).get('Commandstats')!
    expect(stats['cmdstat_mset']).toMatch(/^calls=0,.*rejected_calls=1,failed_calls=0$/)
    expect(stats['cmdstat_restore']).toMatch(/^calls=1,.*rejected_calls=0,failed_calls=1$/)
  })

  it('counts the keys of buckets that are served here, and no copies', () => {
    const stage = new Stage()
    const client = stage.connect()
    for (const key of ['a', 'b', 'c']) client.call('SET', key, 'v', 'EX', '100')
    stage.engine.roles.set(keyBucket(Buffer.from('a'), 0, 1), ROLE_FOREIGN, 0)
    expect(client.call('INFO', 'keyspace')).toContain('keys=2,expires=2,')
  })

  it('every line is a field, whatever was counted', () => {
    const stage = new Stage()
    const client = stage.connect()
    client.call('CONFIG', 'GET', 'x')
    client.call('CLIENT', 'LIST')
    for (const part of String(client.call('INFO', 'everything')).split('\r\n\r\n')) {
      const [title, ...lines] = part.trimEnd().split('\r\n')
      expect(title).toMatch(/^# [A-Z][A-Za-z]+$/)
      for (const line of lines) expect(line).toMatch(/^[a-z0-9_|-]+:[^\r\n]*$/)
    }
  })

  it('gives the sections that are asked for, in any case, once', () => {
    const client = new Stage().connect()
    const titles = (...args: string[]): string[] => [...sections(client.call('INFO', ...args)).keys()]
    expect(titles('SERVER')).toEqual(['Server'])
    expect(titles('cpu', 'server', 'cpu')).toEqual(['Server', 'CPU'])
    expect(titles('default')).toEqual(titles())
    expect(titles('all')).toContain('Commandstats')
    expect(titles('default', 'commandstats')).toContain('Commandstats')
    expect(client.call('INFO', 'nosuch')).toBe('')
    // An empty node has no line for its database, as Redis.
    expect(client.call('INFO', 'keyspace')).toBe('# Keyspace\r\n')
  })
})

describe('CLUSTER of one node', () => {
  const client = (): Client => new Stage().connect()

  it('SLOTS, SHARDS and NODES agree: all slots are here', () => {
    const one = client()
    expect(one.call('CLUSTER', 'SLOTS')).toEqual([[0, 16_383, ['10.0.0.99', 7379, NODE_ID, []]]])
    const address = ['port', 7379, 'ip', '10.0.0.99', 'endpoint', '10.0.0.99']
    const node = ['id', NODE_ID, ...address, 'role', 'master', 'replication-offset', 0, 'health', 'online']
    expect(one.call('CLUSTER', 'SHARDS')).toEqual([['slots', [0, 16_383], 'nodes', [node]]])
    expect(one.call('CLUSTER', 'NODES')).toBe(
      `${NODE_ID} 10.0.0.99:7379@17379 myself,master - 0 0 1 connected 0-16383\n`,
    )
    expect([one.call('CLUSTER', 'MYID'), one.call('CLUSTER', 'MYSHARDID')]).toEqual([NODE_ID, NODE_ID])
  })

  it('INFO says that all is well', () => {
    const lines = String(client().call('CLUSTER', 'INFO')).trim().split('\r\n')
    expect(Object.fromEntries(lines.map((line) => line.split(':')))).toMatchObject({
      ...{cluster_state: 'ok', cluster_slots_assigned: '16384', cluster_slots_ok: '16384', cluster_slots_pfail: '0'},
      ...{cluster_slots_fail: '0', cluster_known_nodes: '1', cluster_size: '1', cluster_current_epoch: '1'},
    })
  })

  it('counts and lists the keys of a slot', () => {
    const one = client()
    for (const key of ['{foo}1', '{foo}2', '{foo}3', 'bar']) one.call('SET', key, 'v')
    const slot = keyBucket(Buffer.from('foo'), 0, 3)
    expect(one.call('CLUSTER', 'KEYSLOT', '{foo}1')).toBe(slot)
    expect(one.call('CLUSTER', 'COUNTKEYSINSLOT', slot)).toBe(3)
    expect((one.call('CLUSTER', 'GETKEYSINSLOT', slot, 10) as string[]).sort()).toEqual(['{foo}1', '{foo}2', '{foo}3'])
    expect(one.call('CLUSTER', 'GETKEYSINSLOT', slot, 2)).toHaveLength(2)
    expect(one.call('CLUSTER', 'GETKEYSINSLOT', slot, 0)).toEqual([])
    expect(one.call('CLUSTER', 'COUNTKEYSINSLOT', 1)).toBe(0)
    expect(one.call('CLUSTER', 'GETKEYSINSLOT', 1, 10)).toEqual([])
  })

  it('refuses what makes no sense for it', () => {
    const one = client()
    one.call('SET', 'k', 'v')
    const wrong: readonly (readonly [string, string])[] = [
      ['COUNTKEYSINSLOT 16384', 'ERR Invalid slot'],
      ['COUNTKEYSINSLOT x', 'ERR value is not an integer or out of range'],
      ['GETKEYSINSLOT 0 -1', 'ERR Invalid slot or number of keys'],
      ['GETKEYSINSLOT 0 x', 'ERR value is not an integer or out of range'],
      ['REPLICAS nosuch', 'ERR Unknown node nosuch'],
      [`FORGET ${NODE_ID}`, "ERR I tried hard but I can't forget myself..."],
      ['FAILOVER', 'ERR You should send CLUSTER FAILOVER to a replica'],
      ['FAILOVER NOW', 'ERR syntax error'],
      ['MEET 10.0.0.1 x', 'ERR Invalid TCP base port specified: x'],
      ['MEET 10.0.0.1 70000', 'ERR Invalid node address specified: 10.0.0.1:70000'],
      ['MEET 10.0.0.1 7000', 'ERR this node has 1 key: only an empty one can join another cluster'],
      ['SLOT-STATS SLOTSRANGE 5 4', 'ERR Start slot number 5 is greater than end slot number 4'],
      ['SLOT-STATS SLOTSRANGE 5 16384', 'ERR Invalid or out of range slot'],
      [
        'SLOT-STATS ORDERBY KEY-COUNT LIMIT 0',
        'ERR Limit has to lie in between 1 and 16384 (maximum number of slots).',
      ],
    ]
    for (const [args, error] of wrong) expect(one.call('CLUSTER', ...args.split(' ')), args).toBe(`-${error}`)
    expect(one.call('CLUSTER', 'REPLICAS', NODE_ID)).toEqual([])
    expect(one.call('CLUSTER', 'MEET', '10.0.0.99', '7379')).toBe('OK')
  })

  it('the bucket commands answer for one node', () => {
    const one = client()
    const buckets = one.call('LISTBUCKETS') as Plain[]
    expect(buckets).toHaveLength(2 * 16_384)
    expect(buckets.slice(-2)).toEqual(['16383', 'M'])
    expect(one.call('REQUESTMOVE', '5', '10.0.0.1', '7000')).toBe('OK')
    expect(one.call('REQUESTMOVE', '16384', '10.0.0.1', '7000')).toBe('-ERR Invalid or out of range slot')
    expect(one.call('REQUESTMOVE', 'x', '10.0.0.1', '7000')).toBe('-ERR value is not an integer or out of range')
    expect(one.call('DUMPBUCKET', '5', '10.0.0.1', '0')).toBe('-ERR Invalid port')
    expect(one.call('DUMPBUCKET', '5', '10.0.0.1', '7000')).toMatch(/^-ERR this node is a cluster of its own/)
  })
})

describe('TIME, ROLE, WAIT, LASTSAVE, MEMORY', () => {
  it('tell the truth about one node', () => {
    const stage = new Stage()
    const client = stage.connect()
    stage.now = START_MS + 7
    expect(client.call('TIME')).toEqual([String(START_MS / 1000), '7000'])
    client.call('SET', 'k', 'v')
    expect(client.call('ROLE')).toEqual(['master', 1, []])
    expect(client.call('WAIT', '1', '0')).toBe(0)
    expect(client.call('LASTSAVE')).toBe(1_789_999_990)
    expect(client.call('MEMORY', 'USAGE', 'k')).toBeGreaterThan(2)
    expect(client.call('MEMORY', 'USAGE', 'none')).toBe(null)
    expect(client.call('MEMORY', 'USAGE', 'k', 'SAMPLES', '-1')).toBe('-ERR syntax error')
    expect(client.call('MEMORY', 'STATS')).toContain('keys.count')
    expect(client.call('MEMORY', 'PURGE')).toBe('OK')
    expect(client.call('MEMORY', 'DOCTOR')).toMatch(/^1 keys; \d+% of the allocated pages/)
    expect(client.call('DEBUG', 'OBJECT', 'k')).toMatch(/^Value at:0x[0-9a-f]+ refcount:1 encoding:/)
    expect(client.call('LATENCY', 'LATEST')).toEqual([])
  })
})
