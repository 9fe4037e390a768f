/** A program that was written against the latest release's client library prints the same with today's library. */
import {copyFileSync, mkdirSync, symlinkSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {run} from '../support/child.ts'
import {REPO_ROOT, startKv} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {unpackProgram} from './program.ts'
import {LATEST} from './releases.ts'

const WANTED = [Object.entries({ada: 120, bob: 95}), ['lamp'], 'mail', ['OK', 1], [true, 'E_REPLY', 'text'], 'hello']

/** `library`: the folder of the package that the program imports. */
async function outputOf(library: string): Promise<unknown> {
  const node = await startKv()
  onTestFinished(() => node.stop())
  const {path} = tempDir('app')
  mkdirSync(join(path, 'node_modules/@kvdev'), {recursive: true})
  symlinkSync(library, join(path, 'node_modules/@kvdev/kv'))
  copyFileSync(join(import.meta.dirname, LATEST, 'app.mjs'), join(path, 'app.mjs'))
  const {exit, stdout, stderr} = await run(process.execPath, ['app.mjs', `127.0.0.1:${node.port}`], {cwd: path})
  expect({exit, stderr}).toEqual({exit: 0, stderr: ''})
  return JSON.parse(stdout)
}

test(`a program of ${LATEST} works with today's library`, {tags: ['ci']}, async () => {
  expect(await outputOf(REPO_ROOT)).toEqual(WANTED)
})

test(`a program of ${LATEST} works with its own library and today's node`, {tags: ['release']}, async () => {
  expect(await outputOf(dirname(dirname(unpackProgram(LATEST))))).toEqual(WANTED)
})
