/** Programs that were written against released client libraries print the same with today's library. */
import {copyFileSync, mkdirSync, symlinkSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {describe, expect, onTestFinished, test} from 'vitest'
import {run} from '../support/child.ts'
import {REPO_ROOT, startKv} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {unpackProgram} from './program.ts'

/** `library`: the folder of the package that the program imports. */
async function outputOf(release: string, library: string): Promise<unknown> {
  const node = await startKv()
  onTestFinished(() => node.stop())
  const {path} = tempDir('app')
  mkdirSync(join(path, 'node_modules/@kvdev'), {recursive: true})
  symlinkSync(library, join(path, 'node_modules/@kvdev/kv'))
  copyFileSync(join(import.meta.dirname, release, 'app.mjs'), join(path, 'app.mjs'))
  const {exit, stdout, stderr} = await run(process.execPath, ['app.mjs', `127.0.0.1:${node.port}`], {cwd: path})
  expect({exit, stderr}).toEqual({exit: 0, stderr: ''})
  return JSON.parse(stdout)
}

describe.each([
  ['41c8c0f', [true, 'hello', false, '30', 1, [true, true, 'E_REPLY']]],
  ['67e6455', [true, 'hello', 2, 2, 5, ['jobs']]],
  ['0.8.0', [Object.entries({ada: 120, bob: 95}), ['lamp'], 'mail', ['OK', 1], [true, 'E_REPLY', 'text'], 'hello']],
])('the program of %s', (release, wanted) => {
  test("with today's library", {tags: ['ci']}, async () => {
    expect(await outputOf(release, REPO_ROOT)).toEqual(wanted)
  })

  test('with its own library', {tags: ['release']}, async () => {
    expect(await outputOf(release, dirname(dirname(unpackProgram(release))))).toEqual(wanted)
  })
})
