/** Scripts of the client library against a real node. */
import {expect, test} from 'vitest'
import {withNode} from '../with-node.ts'

const {kv} = await withNode()

test('a script is sent once, and again when the node has forgotten it', async () => {
  const add = kv.script("return {redis.call('incrby', KEYS[1], ARGV[1]), 'é'}")
  expect([await add.run('n', [2]), await add.run(['n'], [3])]).toEqual([
    [2, 'é'],
    [5, 'é'],
  ])
  await kv.send(['SCRIPT', 'FLUSH'])
  expect(await add.run('n', [1], {buffers: true})).toEqual([6, Buffer.from('é')])
  expect(await kv.send(['INFO', 'commandstats'])).toContain('cmdstat_eval:calls=2,')
})

test('load makes it known, or finds its syntax error', async () => {
  const one = kv.script('return 1')
  await one.load()
  expect(await kv.send(['SCRIPT', 'EXISTS', one.sha])).toEqual([1])
  await expect(kv.script('\nif').load()).rejects.toThrow('user_script:2:')
})

test('an error says whether the script may have written, and such a script is not repeated', async () => {
  const write = "redis.call('incr', KEYS[1]) "
  await expect(kv.script(`${write} error({err = 'TRYAGAIN later'})`).run('n')).rejects.toMatchObject({outcome: 'maybe'})
  await kv.send(['CONFIG', 'SET', 'script-time-limit', '10'])
  await expect(kv.script(`${write} while true do end`).run('n')).rejects.toMatchObject({outcome: 'none', word: 'BUSY'})
  await expect(kv.script(write, {readOnly: true}).run('n')).rejects.toMatchObject({outcome: 'none'})
  await expect(kv.script(write).run(['n', 'other'])).rejects.toMatchObject({code: 'E_USAGE'})
  expect(await kv.get('n')).toBe('1')
})
