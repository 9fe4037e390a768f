/**
 * A Lua script in a file: kv exec, the console and kv bench.
 *
 * @module-tag ci
 */
import {writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {readScript} from '../../../src/cli/exec/script-file.ts'
import {withNode} from '../../client/with-node.ts'
import {SAVED_FORMS} from '../../support/saved-forms.ts'
import {tempDir} from '../../support/temp.ts'
import {kv} from '../kv-command.ts'

const {server, kv: client} = await withNode()
const NODE = ['-n', `127.0.0.1:${server.port}`]
const SOURCE = "#!lua\r\nreturn 'é' .. table.concat(KEYS) .. '/' .. table.concat(ARGV)\r\n"

function saved(content: string | Buffer): string {
  const path = join(tempDir('script').path, 'a.lua')
  writeFileSync(path, content)
  return path
}

test.each(SAVED_FORMS)('is read in %s', async (_form, save) => {
  const source = `${SOURCE}-- \ufffd`
  expect(String(await readScript(saved(save(source))))).toBe(source)
})

test('is refused with the cause', async () => {
  await expect(readScript(saved(Buffer.from(SOURCE, 'latin1')))).rejects.toThrow('a.lua is not UTF-8 in line 2.')
  await expect(readScript(saved(' '.repeat(3 << 20)))).rejects.toThrow('longer than')
  await expect(readScript(`${saved('')}x`)).rejects.toThrow('cannot be read')
})

test('kv exec --eval takes keys, a comma and arguments', async () => {
  const file = saved(SOURCE)
  expect((await kv(['exec', ...NODE, '--eval', file, 'k', ',', '-1', ','])).stdout).toBe('ék/-1,\n')
  expect((await kv(['exec', ...NODE, '--eval', file])).stdout).toBe('é/\n')
})

test('the console takes a file, or several lines', async () => {
  const input = `eval @${saved(SOURCE)} k , a\neval "-- a remark\nreturn\n#KEYS" 1 k\n`
  expect((await kv(['repl', '--allow-shell', ...NODE], {input})).stdout).toBe('ék/a\n1\n')
})

test('kv bench --script runs it for each request', async () => {
  const file = saved("return redis.call('incrby', KEYS[1], ARGV[1])")
  const {exit, stderr} = await kv([
    ...['bench', '--prefix', 'kv-bench:'],
    ...NODE,
    '--script',
    file,
    '--arg',
    '2',
    '--keys',
    '1',
    '--requests',
    '500',
  ])
  expect(exit, stderr).toBe(0)
  expect(await client.get('kv-bench:e:0000000000')).toBe('1000')
})
