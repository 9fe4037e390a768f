/**
 * A script that was written for the latest release finds its commands and flags in this version.
 *
 * @module-tag ci
 */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {REPO_ROOT} from '../support/paths.ts'
import {readJson} from './bundle.ts'
import {LATEST, missingOf} from './releases.ts'

interface Input {
  readonly type?: string
  readonly char?: string
  readonly aliases?: readonly string[]
  readonly options?: readonly string[]
  readonly required?: boolean
  readonly multiple?: boolean
}

interface Command {
  readonly id: string
  readonly flags: Readonly<Record<string, Input>>
  readonly args: Readonly<Record<string, Input>>
}

const MANIFEST = '.oclif.manifest.json'

/** A flag that the manual never had may go, if the upgrade steps name it. */
function hasUpgradeStep(spelling: string): boolean {
  const steps = readFileSync(join(REPO_ROOT, 'src/docs/upgrades.md'), 'utf8')
  const gone = steps.match(/The undocumented flags .*? are gone/g) ?? []
  return gone.some((sentence) => sentence.includes(`\`${spelling.split(' ')[1]}\``))
}

function commandsOf(manifest: string): Command[] {
  return Object.values((JSON.parse(manifest) as {commands: Record<string, Command>}).commands)
}

/** Each way to write a flag or an argument, as a line of text. A flag without a list of options takes any value. */
function spellings({id, flags, args}: Command): string[] {
  const ofFlags = Object.entries(flags).flatMap(([name, {type, char, aliases = [], options = [], multiple}]) =>
    [name, ...aliases, ...(char ? [char] : [])].flatMap((one) =>
      [type, ...options, ...(multiple ? ['repeated'] : [])].map((detail) => `--${one} ${detail}`),
    ),
  )
  return ['', ...ofFlags, ...Object.keys(args).map((_, i) => `argument ${i}`)].map((text) => `${id} ${text}`)
}

function requirements({id, flags, args}: Command): string[] {
  const inputs = [...Object.entries(flags), ...Object.values(args).entries()]
  return inputs.filter(([, {required}]) => required).map(([name]) => `${id} ${name}`)
}

test(`every command line of ${LATEST} is still accepted`, () => {
  const files = readJson<Record<string, string>>(join(import.meta.dirname, LATEST, 'program.json.zst'))
  const then = commandsOf(files[MANIFEST]!)
  const now = commandsOf(readFileSync(join(REPO_ROOT, MANIFEST), 'utf8'))
  expect(then.length).toBeGreaterThan(10)
  const missing = missingOf(then.flatMap(spellings), now.flatMap(spellings))
  expect(missing.filter((spelling) => !hasUpgradeStep(spelling))).toEqual([])
  const kept = now.filter(({id}) => then.some((command) => command.id === id))
  expect(missingOf(kept.flatMap(requirements), then.flatMap(requirements))).toEqual([])
})
