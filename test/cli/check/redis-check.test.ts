/** The commands that only look, on a Redis or Valkey cluster. */
import {expect, onTestFinished, test} from 'vitest'
import {redisProblems} from '../../../src/cli/check/redis-check.ts'
import {parseNodes} from '../../../src/cli/cluster/redis-nodes.ts'
import {describeRedisCluster} from '../../../src/cli/cluster/redis-state.ts'
import {withConnection} from '../../support/raw-connection.ts'
import {startRedis} from '../../support/redis.ts'
import {kv} from '../kv-command.ts'

const id = (letter: string): string => letter.repeat(40)

/** A line is: the letter of its id, its host, its flags, its master's letter, its slots. */
function problemsOf(...lines: string[]): string[] {
  const full = lines.map((line) => {
    const [letter, host, flags, master, ...slots] = line.split(' ') as [string, string, string, string]
    return `${id(letter)} ${host}:7000@17000,name ${flags} ${master === '-' ? '-' : id(master)} 0 0 1 connected ${slots.join(' ')}`
  })
  const nodes = parseNodes(full.join('\n'))
  const found = nodes.map((line) => {
    const seen = nodes.map((one) => ({...one, flags: one === line ? ['myself'] : []}))
    const info = new Map([['master_link_status', line.flags.includes('lagging') ? 'down' : 'up']])
    return {line, own: line.flags.includes('fail') ? 'it has failed' : {nodes: seen, info}}
  })
  const problems = redisProblems(describeRedisCluster(found), {address: {host: '10.0.0.1', port: 7000}, nodeFlag: ''})
  return problems.map(({kind, buckets, command}) => `${kind} ${buckets ?? command.split(' ').at(-1)!.slice(0, 8)}`)
}

const HEALTHY = [
  'a 10.0.0.1 myself,master - 0-99',
  'b 10.0.0.2 master - 100-16383',
  'c 10.0.0.2 slave a',
  'd ::1 slave b',
]

test.each([
  [{}, []],
  [{0: 'a 10.0.0.1 myself,master - 0-89 99'}, ['uncovered 90-98']],
  [
    {
      0: `a 10.0.0.1 myself,master - 0-99 [7->-${id('b')}]`,
      1: `b 10.0.0.2 master - 100-16383 [7-<-${id('a')}] [8-<-${id('a')}]`,
    },
    ['half-migrated 7-8'],
  ],
  [{2: 'c 10.0.0.1 slave a'}, ['same-host aaaaaaaa']],
  [{2: 'c 10.0.0.3 slave b'}, ['no-replica aaaaaaaa']],
  [{2: 'c 10.0.0.2 slave,fail a'}, ['node-down cccccccc', 'no-replica aaaaaaaa']],
  [{2: 'c 10.0.0.2 slave,lagging a'}, ['not-in-sync replicat']],
  [{1: 'b 10.0.0.2 master,fail - 100-16383'}, ['master-down TAKEOVER']],
])('%j has the problems %j', (changes, problems) => {
  expect(problemsOf(...Object.assign([...HEALTHY], changes))).toEqual(problems)
})

test('all five commands work on a real one, and the others say that they do not', {tags: ['ci']}, async () => {
  const redis = await startRedis()
  onTestFinished(() => redis.stop())
  await withConnection(redis.port, (one) => one.call('SET', 'k', 'v'))
  const run = async (line: string): Promise<string> => {
    const {exit, stdout, stderr} = await kv([...line.split(' '), '--node', `127.0.0.1:${redis.port}`])
    return `${exit} ${stdout}${stderr}`
  }
  expect(await run('node list')).toMatch(/^0 .* master +up +16,384 +16,384 +1 /s)
  expect(await run('cluster status')).toMatch(/^0 health +at risk\ncluster +Redis, epoch/)
  expect(await run('cluster check')).toMatch(/^3 1\. The master .* has no replica.*\n +redis-cli --cluster add-node/)
  expect(await run('buckets list')).toContain('0-16383')
  expect(await run('top --once --interval 50ms --json')).toMatch(/^0 .*"keys": ?1,/s)
  expect(await run('buckets rebalance')).toMatch(/^1 .*is a node of a Redis or Valkey cluster/)
})
