/**
 * The commands of migration.md, in their order, beside Redis with Sentinel.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {oldGroup} from '../tools/migrate/support.ts'
import {tempDir} from '../support/temp.ts'
import {blocksOf, Typist} from './typed.ts'

test('the page takes a reader to kv and back', {timeout: 240_000}, async () => {
  const {master, sentinel} = await oldGroup()
  const typist = new Typist(tempDir('typed').path, {6379: master.port, 26379: sentinel})
  onTestFinished(() => typist.end())
  const greetings: string[] = []
  for (const command of blocksOf('src/docs/migration.md', 'sh').flatMap(({commands}) => commands)) {
    const printed = await typist.type(command)
    if (command.endsWith('GET greeting')) greetings.push(printed)
  }
  expect(greetings).toEqual(['hello\n', 'hello\n', 'hello\n'])
})
