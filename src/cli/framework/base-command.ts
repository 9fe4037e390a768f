/**
 * The base of all commands: `--json`, errors as one line or one object, exit codes through `process.exitCode` (never
 * `this.exit`, which cuts output that is still on its way into a pipe), and the streams: stdout is data, stderr is the
 * rest.
 */
import {existsSync} from 'node:fs'
import {Command} from '@oclif/core'
import type {Interfaces} from '@oclif/core'
import type {ChalkInstance} from 'chalk'
import {isUrl, parseServerUrl} from '../../client/connection/server-url.ts'
import {refuseOtherServer} from '../connection/local-server.ts'
import {KvError, type EXIT} from '../../errors.ts'
import {choicesAsListed} from './argv.ts'
import {accessFlagsOf, chosenContext} from '../connection/contexts.ts'
import {failureJson, failureLine, toFailure} from './error-report.ts'
import {styleFor} from '../output/style.ts'
import {cleanTyped, typedList} from '../../tools/text/pasted-text.ts'

/** Flags that accept an empty value: a key's name may be empty, and an empty context means the current one. */
const MAY_BE_EMPTY: ReadonlySet<string> = new Set(['context', 'key', 'prefix'])

/** Flags or arguments by name, as oclif has them. */
type Named = Record<string, unknown>

export abstract class BaseCommand extends Command {
  static override enableJsonFlag = true

  /** Colour for stdout and stderr, if they have any. */
  protected readonly style: ChalkInstance = styleFor(process.stdout)
  protected readonly errorStyle: ChalkInstance = styleFor(process.stderr)

  /** The width of stdout in characters. Infinity if it is not a terminal. */
  protected get columns(): number {
    return process.stdout.isTTY ? process.stdout.columns || Infinity : Infinity
  }

  /**
   * Parses as oclif does, then takes the node from the context if none was named. Errors: E_NOT_FOUND, E_CONTEXT if the
   * context cannot be used, E_USAGE for a flag with an empty value.
   */
  protected override async parse<F extends Named, B extends Named, A extends Named>(
    options?: Interfaces.Input<F, B, A>,
    argv?: string[],
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    const {flags: known = {}, args = {}} = this.ctor
    const output = await super.parse(options, choicesAsListed(argv ?? this.argv, known, args))
    const {flags, metadata} = output as {flags: Record<string, unknown>; metadata: typeof output.metadata}
    refuseSlips(output.raw, this.ctor.flags ?? {})
    // --node and --context may both come from the environment. A typed flag takes precedence.
    const isTyped = (name: string): boolean => output.raw.some((token) => token.type === 'flag' && token.flag === name)
    const isNamed = metadata.flags['node']?.setFromDefault !== true && (isTyped('node') || !isTyped('context'))
    const isFree = !isNamed && 'context' in (this.ctor.flags ?? {})
    const context = isFree ? chosenContext(flags['context'] as string | undefined) : null
    if (context && 'state' in context) await refuseOtherServer(context)
    if (context) flags['node'] = context.node
    if ('tls' in known) followUrls(flags, output.args)
    for (const [name, value] of Object.entries(context ? accessFlagsOf(context) : {})) flags[name] ??= value
    return output
  }

  /** Sets the exit code of a command that completed but found a problem. */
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

  /** Prints a single document: indented on a terminal, on one line for a pipe. */
  protected override logJson(value: unknown): void {
    process.stdout.write(`${JSON.stringify(value, null, process.stdout.isTTY ? 2 : undefined)}\n`)
  }

  protected override toErrorJson(error: unknown): unknown {
    return failureJson(toFailure(error, {commandId: this.id}))
  }

  // oclif would rethrow here, and its runner would print and exit. We print the error and only set the exit code.
  protected override catch(error: Error): Promise<void> {
    const failure = toFailure(error, {commandId: this.id})
    process.exitCode = failure.exitCode
    if (this.jsonEnabled()) this.logJson(failureJson(failure))
    else this.note(`${this.errorStyle.red('kv:')} ${failureLine(failure)}`)
    if (process.env['KV_DEBUG']) this.note(error.stack ?? error.message)
    // oclif warns about a command that never parsed its flags. A failed parse must not trigger that warning.
    this.parsed = true
    return Promise.resolve()
  }
}

/** In any flag or argument that names a node, `rediss://user@` implies --tls and --user. */
function followUrls(flags: Named, args: Named): void {
  for (const text of [flags['node'], flags['to'], flags['attach'], args['node'], args['log']]) {
    const urls = typeof text === 'string' ? typedList(text).map(cleanTyped).filter(isUrl) : []
    for (const {user, isTls} of urls.map((url) => parseServerUrl(url.replace(/\/+$/, '')))) {
      flags['tls'] ||= isTls
      flags['user'] ??= user
    }
  }
}

/** Refuses empty values and an unexpanded `~`, which are nearly always shell mistakes. Errors: E_USAGE. */
function refuseSlips(raw: Interfaces.ParserOutput['raw'], flags: Named): void {
  for (const token of raw) {
    if (token.type !== 'flag') continue
    const {flag, input} = token
    // For example `--host "$HOST"` when the variable is not set.
    if (input.trim() === '' && !MAY_BE_EMPTY.has(flag))
      throw new KvError(
        'E_USAGE',
        `--${flag} is empty.`,
        'If its value comes from a variable, set that variable. Or leave the flag out.',
      )
    const {helpValue} = (flags[flag] ?? {}) as {readonly helpValue?: string}
    const isPath = helpValue === 'file' || helpValue === 'dir' || helpValue === 'path'
    // `--data-dir=~/kv`: a shell expands `~` only at the start of a word.
    if (isPath && input.startsWith('~/') && !existsSync('~'))
      throw new KvError(
        'E_USAGE',
        `The shell left the ~ in --${flag} ${input} as it is.`,
        `Write "$HOME${input.slice(1)}".`,
      )
  }
}
