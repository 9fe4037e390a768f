/**
 * Completion of kv's command line: the scripts as texts, and the three shells themselves with the built files.
 *
 * @module-tag release
 */
import {mkdirSync, readFileSync, writeFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {grammarOf, SHELLS, type Manifest} from '../../../src/cli/completion/grammar.ts'
import {completionScript, FILE_NAMES} from '../../../src/cli/completion/scripts.ts'
import {liveNode} from '../../node/live-node.ts'
import {run} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/kv.ts'
import {tempDir} from '../../support/temp.ts'
import {onScreen} from '../../support/tmux.ts'
import {waitFor} from '../../support/wait.ts'
import {kv, kvOnTerminal} from '../kv-command.ts'

const SMALL: Manifest = {
  commands: {
    'buckets:top': {
      summary: "Show the cluster's busiest buckets.",
      args: {},
      flags: {
        by: {name: 'by', type: 'option', options: ['ops', 'keys'], description: 'What counts [as busy]. Or not.'},
        file: {name: 'file', char: 'f', type: 'option', helpValue: 'file'},
        raw: {name: 'raw', type: 'boolean', allowNo: true},
        secret: {name: 'secret', type: 'boolean', hidden: true},
      },
    },
    say: {summary: 'Say.', args: {word: {options: ['yes', 'no']}}, flags: {}},
    gone: {hidden: true, args: {}, flags: {}},
  },
}
const GRAMMAR = grammarOf(SMALL, {buckets: 'See buckets.'})

test('the grammar: topics and commands, flags in all their forms, nothing hidden', () => {
  expect(GRAMMAR.first.map(({word}) => word)).toEqual(['buckets', 'say', 'help', '--help', '--version'])
  expect(GRAMMAR.topics).toEqual(new Map([['buckets', [{word: 'top', text: "Show the cluster's busiest buckets"}]]]))
  const [top, say] = GRAMMAR.commands
  expect(top!.flags.map(({forms}) => forms.join(' '))).toEqual(['--by', '--file -f', '--raw', '--no-raw', '--help -h'])
  expect(top!.flags[0]).toMatchObject({values: ['ops', 'keys'], text: 'What counts [as busy]', isPath: false})
  expect(top!.flags[1]).toMatchObject({values: [], isPath: true})
  expect(say).toMatchObject({name: 'say', argValues: ['yes', 'no'], hasArgs: true})
})

test('zsh and fish get descriptions, fixed values, and files where files are wanted', () => {
  const zsh = completionScript('zsh', GRAMMAR)
  expect(zsh).toContain(String.raw`--by'[What counts \[as busy\]]:value:(ops keys)'`)
  expect(zsh).toContain(`'(--file -f)'{--file,-f}'[]:value:_files'`)
  expect(zsh).toContain(`'top:Show the cluster'\\''s busiest buckets'`)
  const fish = completionScript('fish', GRAMMAR)
  expect(fish).toContain(`complete -c kv -n '__kv_in buckets top' -l by -x -a 'ops keys' -d 'What counts [as busy]'`)
  expect(fish).toContain(`complete -c kv -n '__kv_at buckets' -a 'top' -d 'Show the cluster\\'s busiest buckets'`)
  expect(fish).toContain(`complete -c kv -n '__kv_in buckets top' -l file -s f -r -F`)
})

/** What bash would offer for the last of these words. */
async function offered(words: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<string[]> {
  const script = `
source dist/completions/kv.bash
COMP_WORDS=("$@")
COMP_CWORD=$(($# - 1))
_kv
printf '%s\\n' "\${COMPREPLY[@]}"`
  const {exit, stdout, stderr} = await run('bash', ['--norc', '-uc', script, 'bash', ...words], {cwd: REPO_ROOT, env})
  expect({exit, stderr}).toEqual({exit: 0, stderr: ''})
  return stdout
    .trim()
    .split(/\s+/)
    .filter((word) => word !== '')
}

test('bash completes commands of both levels', async () => {
  expect(await offered(['kv', ''])).toEqual(expect.arrayContaining(['buckets', 'exec', 'node', 'help', '--version']))
  expect(await offered(['kv', 'bu'])).toEqual(['buckets'])
  expect(await offered(['kv', 'buckets', ''])).toEqual(['accept-loss', 'list', 'move', 'rebalance', 'top', 'use-stale'])
  expect(await offered(['kv', 'help', 'node', 'st'])).toEqual(['start', 'stop'])
  expect(await offered(['kv', 'nonsense', ''])).toEqual([])
})

test('bash completes flags of the command, and values that are fixed', async () => {
  expect(await offered(['kv', 'buckets', 'top', '--'])).toEqual(
    expect.arrayContaining(['--json', '--node', '--by', '--limit', '--help']),
  )
  expect(await offered(['kv', 'exec', '--no-r'])).toEqual(['--no-raw'])
  expect(await offered(['kv', 'buckets', 'top', '--by', ''])).toEqual(['ops', 'bytes', 'keys'])
  expect(await offered(['kv', 'buckets', 'top', '--by', '=', 'b'])).toEqual(['bytes'])
  expect(await offered(['kv', 'buckets', 'top', '--by', '='])).toEqual(['ops', 'bytes', 'keys'])
  expect(await offered(['kv', 'buckets', 'top', '--limit', ''])).toEqual([])
  expect(await offered(['kv', 'log', 'start', '--log-ack', 's'])).toEqual(['sync'])
  expect(await offered(['kv', 'completion', ''])).toEqual([...SHELLS])
})

/** Contexts, whose nodes are known though none of them runs. */
function withContexts(): Readonly<Record<string, string>> {
  const dir = tempDir('contexts').path
  const contexts = {prod: {node: '10.255.0.1:7400,10.255.0.2'}, test: {node: '127.0.0.1:1'}}
  mkdirSync(`${dir}/kv`)
  writeFileSync(`${dir}/kv/contexts.json`, JSON.stringify({version: 1, current: 'test', contexts}))
  return {XDG_CONFIG_HOME: dir, KV_NODE: '', KV_CONTEXT: ''}
}

test('bash completes names of contexts and nodes', async () => {
  const env = withContexts()
  const names = (...words: readonly string[]): Promise<string[]> => offered(['./bin/kv', ...words], env)
  expect(await names('context', 'use', '')).toEqual(['prod', 'test'])
  expect(await names('node', 'list', '--context', 'p')).toEqual(['prod'])
  expect(await names('node', 'stop', '10')).toEqual(['10.255.0.1:7400', '10.255.0.2:7379'])
  // As bash cuts it, and puts in what comes after the colon only.
  expect(await names('node', 'list', '-n', '10.255.0.1', ':', '74')).toEqual(['7400'])
  const node = await liveNode()
  const address = `127.0.0.1:${node.address.port}`
  // Who types waits for a moment only: on a busy machine the node may be asked in vain at first.
  await waitFor('the node is offered', async () => (await names('node', 'info', '-n', address, '')).includes(address))
})

test.each(SHELLS)(
  'kv completion %s prints the built file; only a terminal is told what to do with it',
  async (shell) => {
    const built = readFileSync(`${REPO_ROOT}dist/completions/${FILE_NAMES[shell]}`, 'utf8')
    expect(await kv(['completion', shell])).toEqual({exit: 0, stdout: built, stderr: ''})
    expect((await kvOnTerminal(['completion', shell])).stdout).toContain('To install it: ')
    const checked = await run(shell, ['-n', `dist/completions/${FILE_NAMES[shell]}`], {cwd: REPO_ROOT})
    expect(checked).toEqual({exit: 0, stdout: '', stderr: ''})
  },
)

/** What fish would offer for the end of this line. */
async function fishOffers(line: string, env: Readonly<Record<string, string>> = {}): Promise<string[]> {
  const script = 'source dist/completions/kv.fish; complete -C $argv[1]'
  const {exit, stdout, stderr} = await run('fish', ['--no-config', '-c', script, line], {
    cwd: REPO_ROOT,
    env: {HOME: tempDir('fish').path, ...env},
  })
  expect({exit, stderr}).toEqual({exit: 0, stderr: ''})
  return stdout
    .trimEnd()
    .split('\n')
    .map((offer) => offer.split('\t')[0]!)
}

test('fish completes commands, flags, values that are fixed, and files', async () => {
  expect(await fishOffers('kv bu')).toEqual(['buckets'])
  expect(await fishOffers('kv buckets ')).toEqual(['accept-loss', 'list', 'move', 'rebalance', 'top', 'use-stale'])
  expect(await fishOffers('kv help node st')).toEqual(['start', 'stop'])
  expect(await fishOffers('kv buckets top --b')).toEqual(['--by'])
  expect((await fishOffers('kv buckets top --by ')).sort()).toEqual(['bytes', 'keys', 'ops'])
  expect(await fishOffers('kv log start --json --log-ack s')).toEqual(['sync'])
  expect(await fishOffers('kv log list package.js')).toEqual(['package.json'])
  expect((await fishOffers('kv completion ')).sort()).toEqual([...SHELLS].sort())
  const env = withContexts()
  expect(await fishOffers('./bin/kv context use p', env)).toEqual(['prod'])
  expect(await fishOffers('./bin/kv node list --node 10.255.0.1', env)).toEqual(['10.255.0.1:7400'])
})

test('zsh completes commands, flags, values that are fixed, and files', async () => {
  const screen = onScreen(['zsh', '-f'], {env: {PS1: 'ready: ', HOME: tempDir('zsh').path, ...withContexts()}})
  await screen.untilLast('ready:')
  screen.type('fpath=(dist/completions $fpath); autoload -Uz compinit; compinit -u -D; clear')
  screen.press('Enter')
  await screen.shows(/^ready:\s*$/)
  const offers = async (line: string, shown: RegExp): Promise<void> => {
    screen.press('C-u')
    screen.type(line)
    screen.press('Tab')
    await screen.shows(shown)
  }
  await offers('kv bu', /^ready: kv buckets$/m)
  await offers('kv buckets ', /^list +-- Show which node has which buckets$/m)
  await offers('kv buckets top --by ', /^bytes +keys +ops$/m)
  await offers('kv log start --log-ack s', /^ready: kv log start --log-ack sync$/m)
  await offers('kv log list package.js', /^ready: kv log list package\.json$/m)
  await offers('./bin/kv context use p', /^ready: \.\/bin\/kv context use prod$/m)
  await offers('./bin/kv node list --node 10.255.0.1', /^ready: .* --node 10\.255\.0\.1:7400$/m)
})

test('another shell is refused: exit 2', async () => {
  expect(await kv(['completion', 'csh'])).toMatchObject({exit: 2, stdout: ''})
})
