/**
 * Executes one console line, typed by a user or read from a script: a built-in word, a kv command or a data command. A
 * kv command runs as a child process, so that it behaves as in the shell and Ctrl-C ends only that command.
 *
 *   line -> command-line.ts -> catalogue.ts -> own word | admin-child.ts | cli/exec/session/ -> show/ -> output.ts
 */
import {setTimeout as sleep} from 'node:timers/promises'
import type {ChalkInstance} from 'chalk'
import {formatAddress, type Address} from '../base/address.ts'
import {requireAddress} from '../tools/text/addresses.ts'
import {pairedScores} from '../cli/output/format-reply.ts'
import {failureJson, failureLine, toFailure} from '../cli/framework/error-report.ts'
import {parseDurationMs} from '../tools/text/units.ts'
import {nearest} from '../base/suggest.ts'
import {waitingCommand} from '../client/commands/command.ts'
import {isError, isList, type Reply} from '../client/protocol/reply.ts'
import {KvError} from '../errors.ts'
import {accessEnv, type AccessFlags} from '../cli/connection/connect.ts'
import {evalRequest} from '../cli/exec/script-file.ts'
import {requestOf} from '../cli/exec/session/request.ts'
import {runAdmin} from './admin-child.ts'
import {childTarget} from './child-target.ts'
import {whyCommandIsLocal, whyRedirectionIsLocal} from './local-access.ts'
import {nodeTargets, streamTargets, type NodeTargets} from './on-nodes.ts'
import {whyDangerous} from './dangerous.ts'
import {helpText, usageOf} from './help.ts'
import {interruptible} from './interruptible.ts'
import {openOutput, type Output} from './output.ts'
import {complain, printReply, type Printer, type Printing} from './show/print-reply.ts'
import {nodesNote} from './show/show.ts'
import {isStream, streamReplies} from '../cli/connection/stream.ts'
import {parseLine, type Statement, type Word} from '../cli/input/command-line.ts'
import {lackFor} from '../protocol/missing-commands.ts'
import type {Session} from '../cli/exec/session/session.ts'
import type {Catalogue, Found} from './catalogue.ts'

export type Outcome = 'done' | 'failed' | 'leave'

export interface ConsoleOptions extends Printer {
  readonly session: Session
  readonly catalogue: Catalogue
  /** The flags that the session's login was read from. */
  readonly flags: AccessFlags
  /** --yes was given, so dangerous commands run without confirmation. */
  readonly isYes: boolean
  /** Lines may use this machine's files and programs (local-access.ts). */
  readonly allowsShell: boolean
  /** Finds a node by its id or address, for `use` and `on`. */
  findNode(text: string): Promise<Address | undefined>
  confirm(text: string): Promise<boolean>
}

const LEAVING: ReadonlySet<string> = new Set(['exit', 'quit', 'goodbye'])
const WORDS_BEFORE_COMMAND: Readonly<Record<string, number>> = {on: 2, watch: 2, exact: 1}
/** Errors after which the command's usage is shown. */
const MISUSED = /^ERR (wrong number of arguments|syntax error)/
const CLEAR_SCREEN = '\x1b[H\x1b[2J\x1b[3J'
const WATCH_MS_MIN = 100

interface Running extends Printing {
  readonly signal: AbortSignal
}

export class Console {
  readonly #o: ConsoleOptions

  constructor(options: ConsoleOptions) {
    this.#o = options
  }

  /** Never rejects: errors are printed. */
  async run(text: string, signal: AbortSignal): Promise<Outcome> {
    const parsed = parseLine(text)
    if (parsed.kind === 'nothing') return 'done'
    if (parsed.kind === 'statement') return this.#runStatement(parsed.statement, signal)
    const problem = parsed.kind === 'wrong' ? parsed.problem : 'The line ends within quotes.'
    return this.fail(new KvError('E_USAGE', problem))
  }

  /** False if the line is no command at all. It may then be a misspelled AUTH, or a password pasted by mistake. */
  isCommand(text: string): boolean {
    const parsed = parseLine(text)
    return parsed.kind === 'statement' && (this.#o.catalogue.data.size === 0 || this.#isKnown(parsed.statement.words))
  }

  #isKnown(typed: readonly Word[]): boolean {
    const {catalogue} = this.#o
    const words = typed.length === 0 ? [] : withoutProgramName(typed)
    const texts = words.map(({text}) => text)
    const found = catalogue.find(texts)
    const inner = found?.kind === 'own' ? WORDS_BEFORE_COMMAND[found.word.name] : undefined
    return inner ? this.#isKnown(words.slice(inner)) : (found ?? catalogue.shellCommand(texts)) !== undefined
  }

  async #runStatement({words, to}: Statement, signal: AbortSignal): Promise<Outcome> {
    const first = words[0]!.text.toLowerCase()
    if (LEAVING.has(first) && words.length === 1) return 'leave'
    let out: Output | undefined
    try {
      this.#requireShell(whyRedirectionIsLocal(to))
      out = openOutput(to, this.#o.isInteractive && process.stdout.isTTY)
      // jq reads only JSON.
      const isJson = this.#o.isJson || (to.kind === 'program' && /^jq\b/.test(to.command))
      const isGood = await this.#carryOut(words, {out, signal, isJson})
      return (await out.end()) && isGood ? 'done' : 'failed'
    } catch (error) {
      await out?.end()
      return this.fail(error)
    }
  }

  async #carryOut(words: readonly Word[], running: Running): Promise<boolean> {
    const typed = withoutProgramName(words)
    const isPasted = typed !== words
    // Without `kv` these are data commands.
    if (isPasted && ['exec', 'config', 'keys'].includes(typed[0]!.text)) return this.#admin(typed, running)
    const found = this.#o.catalogue.find(typed.map(({text}) => text))
    if (found?.kind === 'own') return this.#own(found.word.name, typed, running)
    if (found?.kind === 'admin') return this.#admin(typed, running)
    return this.#data(await this.#withScriptFile(typed), found, running)
  }

  /** Errors: E_REFUSED, if there is a reason and the line may not use this machine. */
  #requireShell(why: string | undefined): void {
    if (why === undefined || this.#o.allowsShell) return
    throw new KvError('E_REFUSED', why, 'A script may do that only if you start `kv repl` with --allow-shell.')
  }

  /** Expands `eval @limit.lua key , argument` to an EVAL of that file. No Lua script begins with `@`. */
  async #withScriptFile(words: readonly Word[]): Promise<readonly Word[]> {
    const [name, file, ...rest] = words
    if (name!.text.toLowerCase() !== 'eval' || !file?.text.startsWith('@')) return words
    this.#requireShell('eval @ would read a file.')
    const request = await evalRequest(
      file.text.slice(1),
      rest.map(({bytes}) => bytes),
    )
    return request.map((bytes) => ({bytes, text: bytes.toString(), isQuoted: true}))
  }

  async #own(name: string, words: readonly Word[], running: Running): Promise<boolean> {
    const {catalogue, session, style} = this.#o
    const rest = words.slice(1)
    switch (name) {
      case 'help':
        return this.#help(rest, running)
      case 'watch':
        return this.#watch(rest, running)
      case 'on':
        return this.#on(rest, running)
      case 'exact':
        if (rest.length === 0)
          throw new KvError('E_USAGE', 'exact wants a command.', 'For example: exact get a > a.bin')
        return this.#carryOut(rest, {...running, isJson: false, isExact: true})
      case 'use': {
        await session.use(await this.#node(rest[0]?.text))
        return true
      }
      case 'clear':
        if (running.out.isScreen) await running.out.write(CLEAR_SCREEN)
        return true
      default:
        await running.out.write(`${helpText(catalogue, [], style) ?? ''}\n`)
        return true
    }
  }

  async #help(rest: readonly Word[], running: Running): Promise<boolean> {
    const {catalogue, style} = this.#o
    const words = rest.map(({text}) => text)
    const found = catalogue.find(words)
    if (found?.kind === 'admin') return this.#child([...found.command.name.split(' '), '--help'], running)
    const text = helpText(catalogue, words, running.out.isScreen ? style : plain(style))
    if (text === undefined) throw this.#unknown(words)
    await running.out.write(`${text}\n`)
    return true
  }

  /** Errors: E_NOT_FOUND, E_USAGE. */
  async #node(text: string | undefined): Promise<Address> {
    if (text === undefined) throw new KvError('E_USAGE', 'Name a node.', 'Write host:port, or type `node list`.')
    return (await this.#o.findNode(text)) ?? requireAddress(text)
  }

  async #watch(rest: readonly Word[], running: Running): Promise<boolean> {
    const everyMs = parseDurationMs(rest[0]?.text ?? '')
    if (everyMs === undefined || everyMs < WATCH_MS_MIN || rest.length < 2)
      throw new KvError('E_USAGE', 'watch wants seconds and a command.', 'For example: watch 1 buckets list')
    const command = rest.slice(1)
    const found = this.#o.catalogue.find(command.map(({text}) => text))
    // Use the command's own --watch, which redraws in place. A new process each time would leave the screen empty for a
    // moment.
    if (found?.kind === 'admin' && found.command.flags.some(({name}) => name === 'watch'))
      return this.#admin(command, running, ['--watch', '--interval', rest[0]!.text])
    const title = command.map(({text}) => text).join(' ')
    for (;;) {
      const {out, signal} = running
      if (out.isScreen)
        await out.write(
          `${CLEAR_SCREEN}${this.#o.style.dim(`every ${rest[0]!.text}: ${title}   (Ctrl-C ends it)`)}\n\n`,
        )
      // Keep watching after an error, because a node may be away only briefly.
      await this.#carryOut(command, running).catch((error: unknown) => this.fail(error))
      await sleep(everyMs, undefined, {signal}).catch(() => undefined)
      if (signal.aborted) return true
    }
  }

  async #on(rest: readonly Word[], running: Running): Promise<boolean> {
    const [where, ...command] = rest
    if (!where || command.length === 0)
      throw new KvError('E_USAGE', 'on wants a node, or all, and a data command.', 'For example: on all info memory')
    const {session} = this.#o
    const {signal} = running
    const bytes = command.map((word) => word.bytes)
    const node = where.text === 'all' ? undefined : await this.#node(where.text)
    const {port, addresses: targets} = await nodeTargets(session, node, requestOf(bytes))
    await this.#requireConfirmation(command, port.isStandalone ? port.db : undefined)
    if (isStream(command[0]!.text)) return this.#stream(command, {port, addresses: targets}, running)
    let isGood = true
    for (const address of targets) {
      const sent = waitingCommand(bytes) ? port.waitAt(address, bytes, signal) : port.sendTo(address, bytes)
      const {reply} = await interruptible(sent, signal)
      if (targets.length > 1 && !running.isJson)
        await running.out.write(`${this.#o.style.bold(formatAddress(address))}\n`)
      isGood =
        (await printReply(
          this.#o,
          running,
          {reply, from: address},
          command.map(({text}) => text),
        )) && isGood
    }
    return isGood
  }

  #admin(typed: readonly Word[], running: Running, more: readonly string[] = []): Promise<boolean> {
    const words = typed.map(({text}) => text)
    const command = this.#o.catalogue.shellCommand(words)
    if (!command) throw this.#unknown(words)
    this.#requireShell(whyCommandIsLocal(command, words.slice(command.name.split(' ').length)))
    return this.#child([...words, ...more], running)
  }

  async #child(typed: readonly string[], {out, isJson}: Running): Promise<boolean> {
    const {session, flags, isInteractive, catalogue, isYes} = this.#o
    const takesYes = catalogue.shellCommand(typed)?.flags.some(({name}) => name === 'yes') ?? false
    const isHelp = typed.includes('--help')
    const more = [...(isJson && !isHelp ? ['--json'] : []), ...(isYes && takesYes && !isHelp ? ['--yes'] : [])]
    const {words, nodes} = await childTarget(session, typed)
    // After the data command of `kv exec`, the flags would be data.
    const all = words.toSpliced(words[0] === 'exec' ? 1 : words.length, 0, ...more)
    return runAdmin({
      words: all,
      out,
      accessEnv: accessEnv(session.ports.access, flags),
      nodes,
      hasPerson: isInteractive,
    })
  }

  async #data(words: readonly Word[], found: Found | undefined, running: Running): Promise<boolean> {
    const {session, catalogue, style} = this.#o
    const {out, signal} = running
    const texts = words.map(({text}) => text)
    const docs = found?.kind === 'data' ? found.docs : undefined
    if (!docs && catalogue.data.size > 0) throw this.#unknown(texts)
    const request = requestOf(
      words.map(({bytes}) => bytes),
      docs?.isReadOnly,
    )
    if (isStream(request.name)) return this.#stream(words, await streamTargets(session, request), running)
    if (request.name === 'FLUSHDB') await session.checkFlush()
    await this.#requireConfirmation(words, session.flushedDatabase)
    const sent = session.send(request, signal)
    // A blocking request ends itself on Ctrl-C, and says whether it has taken anything.
    const isWaiting = !session.isInTransaction && waitingCommand(request.words) !== undefined
    const {reply, from, masterCount} = await (isWaiting ? sent : interruptible(sent, signal))
    const isGood = await printReply(this.#o, running, {reply: pairedScores(texts, reply), from}, texts)
    if (!out.isScreen) return isGood
    if (docs && isError(reply) && MISUSED.test(reply.text)) await out.write(`${style.dim(usageOf(docs))}\n`)
    if (masterCount && isGood && !isList(reply) && request.name !== 'RANDOMKEY')
      await out.write(`${style.dim(nodesNote(masterCount))}\n`)
    return isGood
  }

  /** With several nodes, each line on a screen begins with its node's address. */
  async #stream(words: readonly Word[], {port, addresses}: NodeTargets, running: Running): Promise<boolean> {
    const {session, isInteractive, style} = this.#o
    const {out, signal} = running
    const login = {access: session.ports.access, ...(port.db !== 0 && {db: port.db})}
    if (isInteractive && out.isScreen) await out.write(style.dim('Ctrl-C ends it.\n'))
    let written: Promise<unknown> = Promise.resolve()
    const follow = async (address: Address): Promise<void> => {
      const mark = addresses.length > 1 && out.isScreen ? style.dim(`${formatAddress(address)} `) : ''
      const onReply = (reply: Reply): void => {
        written = written.then(() => out.write(mark)).then(() => printReply(this.#o, running, {reply, from: address}))
      }
      await streamReplies({...login, address, words: words.map(({bytes}) => bytes), signal, onReply})
    }
    // If one node's stream fails, the others continue.
    const isAlone = addresses.length === 1
    const ends = addresses.map((address) =>
      follow(address).then(
        () => true,
        (error: unknown) => {
          if (isAlone) throw error
          return this.fail(error) !== 'failed'
        },
      ),
    )
    const areGood = await Promise.all(ends)
    await written
    return areGood.every(Boolean)
  }

  /** Errors: E_REFUSED. */
  async #requireConfirmation(words: readonly Word[], db: number | undefined): Promise<void> {
    const texts = words.map(({text}) => text)
    const why = whyDangerous(texts, db)
    if (why === undefined || this.#o.isYes) return
    if (!this.#o.isInteractive) throw new KvError('E_REFUSED', why, 'Start `kv repl` with --yes to do it.')
    if (!(await this.#o.confirm(why))) throw new KvError('E_REFUSED', 'Nothing was done.')
  }

  #unknown(words: readonly string[]): KvError {
    const {catalogue} = this.#o
    const [first = '', second = ''] = words.map((word) => word.toLowerCase())
    const lack = lackFor(first)
    if (lack !== undefined)
      return new KvError('E_UNKNOWN_COMMAND', `There is no command "${first}".`, `Redis has it, but kv has no ${lack}.`)
    const topic = catalogue.namesAfter([first])
    const typed = topic.length > 0 ? `${first} ${second}`.trim() : first
    const names = [...catalogue.namesAfter([]), ...catalogue.admin.keys()]
    const near = topic.length > 0 ? prefixed(first, nearest(second, topic)) : nearest(first, names)
    const hint =
      near === undefined
        ? topic.length > 0
          ? `There are ${topic.join(', ')}.`
          : 'Type help.'
        : `Did you mean ${near}?`
    return new KvError('E_UNKNOWN_COMMAND', `There is no command "${typed}".`, hint)
  }

  /** Prints the error. A transaction must not run without one of its lines, so that is aborted. */
  fail(error: unknown): 'failed' {
    this.#o.session.abortTransaction()
    const failure = toFailure(error, {commandId: undefined})
    if (this.#o.isJson) process.stdout.write(`${JSON.stringify(failureJson(failure))}\n`)
    else complain(this.#o, failureLine(failure))
    return 'failed'
  }
}

/** A leading `kv` is accepted, because lines are often pasted from the manual. */
function withoutProgramName(words: readonly Word[]): readonly Word[] {
  return /^(\S*\/)?kv$/.test(words[0]!.text) && words.length > 1 ? words.slice(1) : words
}

function prefixed(first: string, second: string | undefined): string | undefined {
  return second === undefined ? undefined : `${first} ${second}`
}

function plain(style: ChalkInstance): ChalkInstance {
  return new (style.constructor as new (options: {level: 0}) => ChalkInstance)({level: 0})
}
