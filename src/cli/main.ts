/**
 * The entry point that bin/run.js calls. It uses oclif's `run`, because `execute` ends the process ten seconds after
 * the command, even if `| less` has not read everything. The process exits by itself with `process.exitCode` when
 * nothing is left to do.
 */
import {fileURLToPath} from 'node:url'
import {KV_VERSION} from '../constants.ts'
import {
  EXEC_TARGET_FLAGS,
  flagsBehind,
  helpAsFlag,
  shieldExecArguments,
  shieldRules,
  misplacedExecFlags,
} from './framework/argv.ts'
import {watchReader} from './output/closed-pipe.ts'
import {hideArguments} from './input/secret-words.ts'

const NAMES_WORD = '__names'
const VERSION_FLAGS = ['--version', '-v', '-V']

/** Runs one command line. Never throws; the outcome is in `process.exitCode`. `root` is the folder of package.json. */
export async function runCli(argv: readonly string[], root: URL): Promise<void> {
  watchReader()
  if (VERSION_FLAGS.includes(argv[0] ?? '')) return printVersion(argv.includes('--json'))
  if (argv[0] === NAMES_WORD) return printNames(argv.slice(1))
  const ordered = helpAsFlag(flagsBehind(argv))
  const words = shieldRules(shieldExecArguments(ordered))
  hideArguments(words)
  // Loaded only now: the version above should not wait for all of oclif.
  const {run} = await import('@oclif/core/run')
  try {
    await warnOfFlags(misplacedExecFlags(ordered))
    await run(words, {root: fileURLToPath(root)})
  } catch (error) {
    await report(error, argv)
  }
}

/**
 * `kv exec DEL a --node prod` would delete three keys in the default cluster. Errors: E_REFUSED if a person says no, or
 * if a script has misplaced a flag that chooses the cluster or the database.
 */
async function warnOfFlags(flags: readonly string[]): Promise<void> {
  if (flags.length === 0) return
  const what = `kv exec takes ${flags.join(' and ')} for data, because it comes after the command.`
  const hint = 'Put flags before the command. If it is data, put -- before the command.'
  const text = `${what} ${hint}`
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    if (!flags.some((flag) => EXEC_TARGET_FLAGS.includes(flag)))
      return void process.stderr.write(`kv: warning: ${text}\n`)
    const {KvError} = await import('../errors.ts')
    throw new KvError('E_REFUSED', `${what} Nothing was sent.`, hint)
  }
  const {confirm} = await import('./input/confirm.ts')
  await confirm({text, isGiven: false})
}

function printVersion(isJson: boolean): void {
  const platform = `${process.platform}-${process.arch}`
  const text = `kv ${KV_VERSION} (Node.js ${process.version}, ${platform})`
  const json = {version: KV_VERSION, node: process.version, platform}
  process.stdout.write(`${isJson ? JSON.stringify(json) : text}\n`)
}

/** For the shells' completion, see completion/names.ts. */
async function printNames([kind = '', ...typed]: readonly string[]): Promise<void> {
  const {namesOf} = await import('./completion/names.ts')
  process.stdout.write((await namesOf(kind, typed)).map((name) => `${name}\n`).join(''))
}

/** Errors from before a command took over: an unknown command, an unreadable manifest. */
async function report(error: unknown, argv: readonly string[]): Promise<void> {
  const {failureJson, failureLine, toFailure} = await import('./framework/error-report.ts')
  const {styleFor} = await import('./output/style.ts')
  const failure = toFailure(error, {commandId: undefined})
  process.exitCode = failure.exitCode
  if (argv.includes('--json')) process.stdout.write(`${JSON.stringify(failureJson(failure))}\n`)
  else process.stderr.write(`${styleFor(process.stderr).red('kv:')} ${failureLine(failure)}\n`)
  if (process.env['KV_DEBUG'] && error instanceof Error) process.stderr.write(`${error.stack}\n`)
}
