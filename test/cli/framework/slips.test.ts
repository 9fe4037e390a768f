/** What a tired operator types: flags before the command, words in the wrong order, a port for an address, capitals. */
import {describe, expect, test} from 'vitest'
import {choicesAsListed, flagsBehind} from '../../../src/cli/framework/argv.ts'
import {problemsOf} from '../../../src/cli/check/cluster-check.ts'
import {findMember, parseState, type ClusterState} from '../../../src/tools/cluster/cluster-state.ts'
import {flagFor} from '../../../src/cli/framework/misplaced-arguments.ts'
import {shellAddress} from '../../../src/tools/text/shell-quote.ts'
import {meantCommands} from '../../../src/cli/framework/suggest-command.ts'
import {kv} from '../kv-command.ts'

const words = (line: string): string[] => line.split(' ')

test.each([
  ['-n h:1 node list', 'node list -n h:1'],
  ['--json --context prod node stop ab', 'node stop ab --json --context prod'],
  ['--node=h:1 exec GET -x', 'exec --node=h:1 GET -x'],
  ['--json log verify -- -odd', 'log verify --json -- -odd'],
  ['node list -n h:1', 'node list -n h:1'],
  ['--help', '--help'],
  ['-- node', '-- node'],
])('flags may stand before the command: kv %s', (typed, meant) => {
  expect(flagsBehind(words(typed))).toEqual(words(meant))
})

test('values of a list may be written in capitals, other values are left alone', () => {
  const flags = {'log-level': {options: ['info', 'warn']}, prefix: {}}
  const args = {shell: {options: ['bash', 'zsh']}}
  const listed = (line: string): string => choicesAsListed(words(line), flags, args).join(' ')
  expect(listed('ZSH --prefix ZSH')).toBe('zsh --prefix ZSH')
  expect(listed('--log-level INFO --prefix INFO')).toBe('--log-level info --prefix INFO')
  expect(listed('--log-level=Warn INFO')).toBe('--log-level=warn INFO')
  expect(listed('--log-level LOUD')).toBe('--log-level LOUD')
  expect(listed('-- --log-level INFO')).toBe('-- --log-level INFO')
})

test.each([
  ['stop node h:1', ['node stop h:1']],
  ['status', ['cluster status']],
  ['start', ['node start', 'log start']],
  ['node ls', ['node list']],
  ['node rm ab', ['node remove ab']],
  ['node strat', ['node start']],
  ['Node List', ['node list']],
  ['cluster create h:1', ['node start']],
  ['cluster nothing', []],
  ['benhc', ['bench']],
  ['nothing', []],
])('kv %s', (typed, meant) => {
  const commands = words('node.start node.stop node.list node.remove log.start cluster.status cluster.check bench')
  const known = commands.map((name) => name.replace('.', ' '))
  expect(meantCommands(words(typed), known, ['node', 'log', 'cluster'])).toEqual(meant)
})

test.each([
  ['127.0.0.1:7380', ['node'], '--node'],
  ['[::1]:7380', ['node'], '--node'],
  ['localhost', ['node', 'to'], '--to'],
  ['7380', ['node', 'port'], '--port'],
  ['redis.conf', ['port', 'config'], '--config'],
  ['5', ['node', 'port'], undefined],
  ['prod', ['node'], undefined],
  ['h:1', [], undefined],
])('the argument %s of a command with the flags %j lacks %s', (argument, flags, flag) => {
  expect(flagFor(argument, flags)).toBe(flag)
})

test('kv itself says so', async () => {
  expect((await kv(['node', 'list', 'localhost:7380'])).stderr).toBe(
    'kv: "kv node list" takes no argument, but was given "localhost:7380". Did you mean `./bin/kv node list --node localhost:7380`?\n',
  )
  expect((await kv(['buckets', 'move', '0-9', 'h:1'])).stderr).toContain(
    'Unexpected argument: h:1. Did you mean --to h:1?',
  )
  expect((await kv(['--json', 'node', 'strat'])).stdout).toContain('./bin/kv node start')
})

describe('nodes', () => {
  const member = (id: string, host: string, port: number): object => ({id: id.repeat(20), host, port, isDown: false})
  const stateWith = (...members: object[]): ClusterState => {
    const whole = {clusterId: 'c', revision: 5, self: 'ab'.repeat(20), leader: null, isAdmitted: true, replicas: 1}
    const text = JSON.stringify({
      version: 1,
      ...whole,
      lost: '',
      down: '',
      underReplicated: '',
      members,
      ranges: [],
      moves: [],
    })
    return parseState(text, {host: 'h', port: 1})
  }

  test('a port alone is one of this machine, a host alone has the usual port', () => {
    const state = stateWith(
      member('ab', '127.0.0.1', 7379),
      member('cd', '127.0.0.1', 7380),
      member('ef', 'db-1', 7379),
    )
    expect(findMember(state, '7380').id).toMatch(/^cd/)
    expect(findMember(state, 'localhost').id).toMatch(/^ab/)
    expect(findMember(state, 'db-1').id).toMatch(/^ef/)
    expect(() => findMember(state, '7381')).toThrow('No node of the cluster has the id or address 7381')
    const twice = stateWith(member('ab', '127.0.0.1', 7380), member('73', '127.0.0.1', 7379), member('7380', 'h', 1))
    expect(() => findMember(twice, '7380')).toThrow('is a port and the beginning of a node id')
  })

  test('addresses with brackets are quoted in commands: zsh takes them for a pattern', () => {
    expect([shellAddress({host: '::1', port: 1}), shellAddress({host: 'h', port: 1})]).toEqual(["'[::1]:1'", 'h:1'])
    const state = {...stateWith(member('ab', '::1', 7379)), leader: 'ab'.repeat(20), hasLease: true}
    const [problem] = problemsOf(state, {address: {host: '::1', port: 7379}, nodeFlag: ''})
    expect(problem).toMatchObject({kind: 'no-link'})
    expect(problemsOf(state, {address: {host: '::1', port: 7379}, nodeFlag: ''}).at(-1)!.command).toBe(
      "kv node start --port 0 --join '[::1]:7379'",
    )
  })
})
