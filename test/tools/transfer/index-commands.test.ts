/**
 * The file of index definitions that `kv export` writes.
 *
 * @module-tag ci
 */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {writeIndexCommands} from '../../../src/tools/transfer/index-commands.ts'
import {kv} from '../../cli/kv-command.ts'
import {connectTo, liveNode} from '../../node/live-node.ts'
import {run} from '../../support/child.ts'
import {needsPrograms} from '../../support/programs.ts'
import {tempDir} from '../../support/temp.ts'

const WORDS = ['|', '>', '>>', '#', '', 'a b', "it's", '"', 'end\\', '$(x)', 'two\nlines\r', 'é\u3000\u00a0', '👩‍💻']

test('kv repl and redis-cli read back every word', async () => {
  needsPrograms('redis-cli')
  const {address} = await liveNode()
  const client = await connectTo(address.port)
  const words = [...WORDS.map((word) => Buffer.from(word).toString('latin1')), '\xff\x00', 'last']
  const path = `${tempDir('indexes').path}/dump.rdb`
  await writeIndexCommands(path, [['RPUSH', 'l', ...words]])
  const input = readFileSync(`${path}.indexes`)
  await kv(['repl', '-n', `127.0.0.1:${address.port}`], {input})
  await run('redis-cli', ['-p', String(address.port)], {input})
  const bulks = [...words, ...words].map((word) => `$${word.length}\r\n${word}\r\n`)
  expect(await client.call('LRANGE', 'l', 0, -1)).toBe(`*${bulks.length}\r\n${bulks.join('')}`)
})
