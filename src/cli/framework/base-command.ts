/**
 * What every command shares: `--json`, errors as one line or one object, exit codes through `process.exitCode` (never
 * `this.exit`, which cuts output that is still on its way into a pipe), and the streams: stdout is data, stderr is the
 * rest.
 */
import {existsSync} from 'node:fs'
import {Command} from '@oclif/core'
import type {Interfaces} from '@oclif/core'
import type {ChalkInstance} from 'chalk'
import {isUrl, parseServerUrl} from '../../client/connection/server-url.ts'
import {KvError, type EXIT} from '../../errors.ts'
import {choicesAsListed} from './argv.ts'
import {accessFlagsOf, chosenContext} from '../connection/contexts.ts'
import {failureJson, failureLine, toFailure} from './error-report.ts'
import {styleFor} from '../output/style.ts'
import {cleanTyped, typedList} from '../../tools/text/pasted-text.ts'

/** Names of keys, which may have no letter, and a context, of which none is the current one. */
const MAY_BE_EMPTY: ReadonlySet<string> = new Set(['context', 'key', 'prefix'])

/** Flags or arguments by name, as oclif has them. */
type Named = Record<string, unknown>

export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true

  /** Colour for stdout and stderr, if they have any. */
  protected readonly style: ChalkInstance = styleFor(process.stdout)
  protected readonly errorStyle: ChalkInstance = styleFor(process.stderr)

  /** Characters in a line of stdout; where no terminal cuts them, as many as there are. */
  protected get columns(): number {
    return process.stdout.isTTY ? process.stdout.columns || Infinity : Infinity
  }

  /**
   * As oclif does it; a node that nobody named is the context's. Errors: E_NOT_FOUND, E_CONTEXT if that cannot be used,
   * E_USAGE for a flag with nothing behind it.
   */
  protected override async parse<F extends Named, B extends Named, A extends Named>(
    options?: Interfaces.Input<F, B, A>,
    argv?: string[],
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    const {flags: known = {}, args = {}} = this.ctor
    const output = await super.parse(options, choicesAsListed(argv ?? this.argv, known, args))
    const {flags, metadata} = output as {flags: Record<string, unknown>; metadata: typeof output.metadata}
    refuseSlips(output.raw, this.ctor.flags ?? {})
    // Both may come from the environment; what was typed goes before that.
    const isTyped = (name: string): boolean => output.raw.some((token) => token.type === 'flag' && token.flag === name)
    const isNamed = metadata.flags['node']?.setFromDefault !== true && (isTyped('node') || !isTyped('context'))
    const isFree = !isNamed && 'context' in (this.ctor.flags ?? {})
    const context = isFree ? chosenContext(flags['context'] as string | undefined) : null
    if (context) flags['node'] = context.node
    if ('tls' in known) followUrls(flags, output.args)
    for (const [name, value] of Object.entries(context ? accessFlagsOf(context) : {})) flags[name] ??= value
    return output
  }

  /** The exit code of a command that ran through but has bad news. */
  protected setExit(code: (typeof EXIT)[keyof typeof EXIT]): void {
    process.exitCode = code
  }

  /** Data for a person: one line on stdout, silent under `--json`. */
  protected print(line = ''): void {
    if (!this.jsonEnabled()) process.stdout.write(`${line}\n`)
  }

  /** A remark for a person: one line on stderr, also under `--json`. */
  protected note(line: string): void {
    process.stderr.write(`${line}\n`)
  }

  /** One object of a stream (NDJSON). */
  protected emitJson(value: unknown): void {
    process.stdout.write(`${JSON.stringify(value)}\n`)
  }

  /** A single document: spread out for a reader, one line for a pipe. */
  protected override logJson(value: unknown): void {
    process.stdout.write(`${JSON.stringify(value, null, process.stdout.isTTY ? 2 : undefined)}\n`)
  }

  protected override toErrorJson(error: unknown): unknown {
    return failureJson(toFailure(error, {commandId: this.id}))
  }

  // oclif rethrows here and lets its runner print and exit; we have said everything and only leave the code.
  protected override catch(error: Error): Promise<void> {
    const failure = toFailure(error, {commandId: this.id})
    process.exitCode = failure.exitCode
    if (this.jsonEnabled()) this.logJson(failureJson(failure))
    else this.note(`${this.errorStyle.red('kv:')} ${failureLine(failure)}`)
    if (process.env['KV_DEBUG']) this.note(error.stack ?? error.message)
    // Flags that could not be parsed are not flags that nobody parsed, of which oclif would warn.
    this.parsed = true
    return Promise.resolve()
  }
}

/** Wherever a node is named, `rediss://user@` says what --tls and --user say. */
function followUrls(flags: Named, args: Named): void {
  for (const text of [flags['node'], flags['to'], flags['attach'], args['node'], args['log']]) {
    const urls = typeof text === 'string' ? typedList(text).map(cleanTyped).filter(isUrl) : []
    for (const {user, isTls} of urls.map((url) => parseServerUrl(url.replace(/\/+$/, '')))) {
      flags['tls'] ||= isTls
      flags['user'] ??= user
    }
  }
}

/** What a shell made of a line that was meant otherwise, and what must not mean anything. Errors: E_USAGE. */
function refuseSlips(raw: Interfaces.ParserOutput['raw'], flags: Named): void {
  for (const token of raw) {
    if (token.type !== 'flag') continue
    const {flag, input} = token
    // `--host "$HOST"` of a variable that is not set.
    if (input.trim() === '' && !MAY_BE_EMPTY.has(flag))
      throw new KvError(
        'E_USAGE',
        `--${flag} is empty.`,
        'If its value comes from a variable, set that variable. Or leave the flag out.',
      )
    const {helpValue} = (flags[flag] ?? {}) as {readonly helpValue?: string}
    const isPath = helpValue === 'file' || helpValue === 'dir' || helpValue === 'path'
    // `--data-dir=~/kv`: a shell puts the home in only where a word begins.
    if (isPath && input.startsWith('~/') && !existsSync('~'))
      throw new KvError(
        'E_USAGE',
        `The shell left the ~ in --${flag} ${input} as it is.`,
        `Write "$HOME${input.slice(1)}".`,
      )
  }
}
