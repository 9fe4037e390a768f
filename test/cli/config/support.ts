/** Configuration files for tests, and nodes that start from them. */
import {mkdirSync, writeFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {Config} from '@oclif/core'
import {expect, onTestFinished, vi} from 'vitest'
import {REPO_ROOT} from '../../support/paths.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {startKv} from '../kv-command.ts'
import type {Child} from '../../support/child.ts'

export interface Outcome {
  readonly exit: number
  readonly stdout: string
  readonly stderr: string
}

export type CommandClass = new (argv: string[], config: Config) => object

let config: Promise<Config> | undefined

/** Runs a command of `kv` in the test's own process, which takes milliseconds. */
export async function runHere(
  command: CommandClass,
  argv: readonly string[],
  env: Record<string, string> = {},
): Promise<Outcome> {
  const loaded = await (config ??= Config.load(REPO_ROOT))
  const output = {stdout: '', stderr: ''}
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    vi.spyOn(process[name], 'write').mockImplementation((text) => Boolean((output[name] += String(text)))),
  )
  for (const name of Object.keys(process.env)) if (/^KV_(?!TEST)/.test(name)) vi.stubEnv(name, '')
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  try {
    await (new command([...argv], loaded) as {_run(): Promise<unknown>})._run()
    return {exit: Number(process.exitCode ?? 0), ...output}
  } finally {
    process.exitCode = undefined
    vi.unstubAllEnvs()
    for (const spy of spies) spy.mockRestore()
  }
}

/** A folder with these files. `@` in a text stands for the folder. */
export function folderWith(files: Readonly<Record<string, string | Buffer>>): string {
  const folder = tempDir('config')
  onTestFinished(() => folder.remove())
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder.path, name)
    mkdirSync(dirname(path), {recursive: true})
    writeFileSync(path, typeof content === 'string' ? content.replace(/(?<![+-])@/g, folder.path) : content)
  }
  return folder.path
}

/** Starts a process from redis.conf in this folder. */
export async function startFrom(
  folder: string,
  ...flags: string[]
): Promise<Child & {port: number; standalonePort: number}> {
  const child = startKv(['node', 'start', '--config', `${folder}/redis.conf`, '--port', '0', '--json', ...flags])
  onTestFinished(async () => void (await child.stop()))
  await waitFor('the node starts or fails', () => child.stdout().includes('\n'))
  expect(child.stdout(), child.stderr()).toContain('"started"')
  return {...child, ...(JSON.parse(child.stdout()) as {port: number; standalonePort: number})}
}
