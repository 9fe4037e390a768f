/**
 * Executes one console line, typed by a user or read from a script: a built-in word, a kv command or a data command. A
 * kv command runs as a child process, so that it behaves as in the shell and Ctrl-C ends only that command.
 *
 *   line -> command-line.ts -> catalogue.ts -> own word | admin-child.ts | cluster-session.ts -> show.ts -> output.ts
 */
import {setTimeout as sleep} from 'node:timers/promises'
import type {ChalkInstance} from 'chalk'
import {formatAddress, type Address} from '../base/address.ts'
import {utf8Text} from '../base/saved-text.ts'
import {requireAddress} from '../tools/text/addresses.ts'
import {askAllMasters, isAboutAllKeys} from '../cli/exec/all-keys.ts'
import {jsonReply, pairedScores, rawReply} from '../cli/output/format-reply.ts'
import {failureJson, failureLine, toFailure} from '../cli/framework/error-report.ts'
import {parseDurationMs} from '../tools/text/units.ts'
import {nearest} from '../base/suggest.ts'
import {waitingCommand} from '../client/commands/command.ts'
import {isError, isList, type Reply} from '../client/protocol/reply.ts'
import {KvError} from '../errors.ts'
import {runAdmin, type AdminRun} from './admin-child.ts'
import {whyDangerous} from './dangerous.ts'
import {helpText, usageOf} from './help.ts'
import {interruptible} from './interruptible.ts'
import {openOutput, type Output} from './output.ts'
import {nodesNote, showReply} from './show.ts'
import {isStream, streamReplies} from '../cli/connection/stream.ts'
import {parseLine, type Statement, type Word} from '../cli/input/command-line.ts'
import {requestOf, withScriptFile} from './request.ts'
import type {Argument} from '../client/protocol/encoder.ts'
import type {Catalogue, Found} from './catalogue.ts'
import type {ClusterSession} from './cluster-session.ts'
import type {Access} from '../client/connection/access.ts'

export type Outcome = 'done' | 'failed' | 'leave'

export interface ConsoleOptions extends Pick<AdminRun, 'accessEnv'> {
  readonly session: ClusterSession
  readonly catalogue: Catalogue
  readonly style: ChalkInstance
  readonly errorStyle: ChalkInstance
  readonly access: Access
  /** True if a user at a terminal can answer prompts. */
  readonly isInteractive: boolean
  readonly isJson: boolean
  /** --yes was given, so dangerous commands run without confirmation. */
  readonly isYes: boolean
  /** Finds a node by its id or address, for `use` and `on`. */
  findNode(text: string): Promise<Address | undefined>
  confirm(text: string): Promise<boolean>
  /** Called before a data command goes to a cluster port. It may explain or refuse that. */
  onClusterPort(name: string): Promise<void>
}

const LEAVING: ReadonlySet<string> = new Set(['exit', 'quit', 'goodbye'])
/** Errors after which the command's usage is shown. */
const MISUSED = /^ERR (wrong number of arguments|syntax error)/
const COLUMNS_DEFAULT = 80
const CLEAR_SCREEN = '\x1b[H\x1b[2J\x1b[3J'
const WATCH_MS_MIN = 100
const EXACT_NOTE = 'A newline was added after these bytes; `exact` before the command leaves it out.'

interface Running {
  readonly out: Output
  readonly signal: AbortSignal
  /** True under --json, and when the output is piped to jq. */
  readonly isJson: boolean
  /** Add no newline after the bytes. */
  readonly isExact?: boolean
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

  async #runStatement({words, to}: Statement, signal: AbortSignal): Promise<Outcome> {
    const first = words[0]!.text.toLowerCase()
    if (LEAVING.has(first) && words.length === 1) return 'leave'
    let out: Output | undefined
    try {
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
    // A leading `kv` is accepted, because lines are often pasted from the manual.
    const isPasted = /^(\S*\/)?kv$/.test(words[0]!.text) && words.length > 1
    const typed = isPasted ? words.slice(1) : words
    // Without `kv` these are data commands.
    if (isPasted && ['exec', 'config', 'keys'].includes(typed[0]!.text)) return this.#admin(typed, running)
    const found = this.#o.catalogue.find(typed.map(({text}) => text))
    if (found?.kind === 'own') return this.#own(found.word.name, typed, running)
    if (found?.kind === 'admin') return this.#admin(typed, running)
    return this.#data(await withScriptFile(typed), found, running)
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
    if (catalogue.find(words)?.kind === 'admin') return this.#child([...words, '--help'], running)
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
      return this.#child([...command.map(({text}) => text), '--watch', '--interval', rest[0]!.text], running)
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
    await this.#requireConfirmation(command)
    const bytes = command.map((word) => word.bytes)
    const targets = where.text === 'all' ? this.#o.session.masters : [await this.#node(where.text)]
    if (isStream(command[0]!.text)) return this.#stream(command, targets, running)
    const {session} = this.#o
    const {signal} = running
    let isGood = true
    for (const address of targets) {
      const sent = waitingCommand(bytes) ? session.waitAt(address, bytes, signal) : session.sendTo(address, bytes)
      const {reply} = await interruptible(sent, signal)
      if (targets.length > 1 && !running.isJson)
        await running.out.write(`${this.#o.style.bold(formatAddress(address))}\n`)
      isGood = (await this.#answer(reply, address, running, command)) && isGood
    }
    return isGood
  }

  #admin(words: readonly Word[], running: Running): Promise<boolean> {
    return this.#child(
      words.map(({text}) => text),
      running,
    )
  }

  async #child(words: readonly string[], {out, isJson}: Running): Promise<boolean> {
    const {session, accessEnv, isInteractive, catalogue, isYes} = this.#o
    const found = catalogue.find(words)
    const takesYes = found?.kind === 'admin' && found.command.flags.some(({name}) => name === 'yes')
    const isHelp = words.includes('--help')
    const more = [...(isJson && !isHelp ? ['--json'] : []), ...(isYes && takesYes && !isHelp ? ['--yes'] : [])]
    // The home may have gone down since the last request.
    await session.look()
    const nodes = session.nodesFor(['exec', 'bench'].includes(words[0]!))
    return runAdmin({words: [...words, ...more], out, accessEnv, nodes, hasPerson: isInteractive})
  }

  async #data(words: readonly Word[], found: Found | undefined, running: Running): Promise<boolean> {
    const {session, catalogue} = this.#o
    const name = words[0]!.text.toUpperCase()
    const docs = found?.kind === 'data' ? found.docs : undefined
    if (!docs && catalogue.data.size > 0) throw this.#unknown(words.map(({text}) => text))
    if (isStream(name)) {
      const {key} = requestOf(words, docs?.firstKey ?? 0)
      return this.#stream(words, name === 'MONITOR' ? session.masters : [session.ownerOf(key)], running)
    }
    if (session.db === undefined) await this.#o.onClusterPort(name)
    await this.#requireConfirmation(words)
    const bytes = words.map((word) => word.bytes)
    if (isAboutAllKeys(name) && !session.isInTransaction && session.masters.length > 1)
      return this.#askAll(name, bytes, running)
    const request = {...requestOf(words, docs?.firstKey ?? 0), isReadOnly: docs?.isReadOnly ?? false}
    const waiting = session.isInTransaction ? undefined : waitingCommand(bytes)
    const {reply, from} = await (waiting
      ? session.wait(waiting, running.signal)
      : interruptible(session.send(request), running.signal))
    const texts = words.map(({text}) => text)
    const isGood = await this.#answer(pairedScores(texts, reply), from, running, words)
    if (docs && running.out.isScreen && isError(reply) && MISUSED.test(reply.text))
      await running.out.write(`${this.#o.style.dim(usageOf(docs))}\n`)
    return isGood
  }

  async #askAll(name: string, words: readonly Buffer[], running: Running): Promise<boolean> {
    const {session, style} = this.#o
    await session.look()
    const addresses = session.masters
    const ask = async (address: Address, args: readonly Argument[]): Promise<Reply> =>
      (await interruptible(session.sendTo(address, args), running.signal)).reply
    const reply = await askAllMasters(words, {addresses, ask})
    const isGood = await this.#answer(reply, session.home, running)
    const isOfAll = isGood && !isList(reply) && name !== 'RANDOMKEY'
    if (running.out.isScreen && isOfAll) await running.out.write(`${style.dim(nodesNote(addresses.length))}\n`)
    return isGood
  }

  /** With several nodes, each line on a screen begins with its node's address. */
  async #stream(words: readonly Word[], nodes: readonly Address[], running: Running): Promise<boolean> {
    const {session, access, isInteractive, style} = this.#o
    const {out, signal} = running
    const addresses = nodes.length === 0 ? [session.home] : nodes
    if (isInteractive && out.isScreen) await out.write(style.dim('Ctrl-C ends it.\n'))
    let written: Promise<unknown> = Promise.resolve()
    const follow = async (address: Address): Promise<void> => {
      const mark = addresses.length > 1 && out.isScreen ? style.dim(`${formatAddress(address)} `) : ''
      const onReply = (reply: Reply): void => {
        written = written.then(() => out.write(mark)).then(() => this.#answer(reply, address, running))
      }
      await streamReplies({address, access, words: words.map(({bytes}) => bytes), signal, onReply})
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

  async #answer(
    reply: Reply,
    from: Address,
    {out, isJson, isExact}: Running,
    asked: readonly Word[] = [],
  ): Promise<boolean> {
    const words = asked.map(({text}) => text)
    if (isJson) await out.write(`${this.#jsonText(reply, from)}\n`)
    else if (out.isScreen && !isExact)
      await out.write(
        `${showReply(reply, {style: this.#o.style, columns: process.stdout.columns || COLUMNS_DEFAULT}, words)}\n`,
      )
    else if (isError(reply)) this.#complain(reply.text)
    else if (isExact) await out.write(rawReply(reply))
    else {
      await out.write(Buffer.concat([rawReply(reply), Buffer.from('\n')]))
      if (this.#o.isInteractive && Buffer.isBuffer(reply) && utf8Text(reply) === null) this.#note(EXACT_NOTE)
    }
    return !isError(reply)
  }

  /** Under --json the reply comes with its node. jq gets the bare value, and a value that is itself JSON unchanged. */
  #jsonText(reply: Reply, from: Address): string {
    if (!this.#o.isJson && Buffer.isBuffer(reply) && isDocument(reply)) return reply.toString()
    return JSON.stringify(this.#asJson(reply, from))
  }

  #asJson(reply: Reply, from: Address): unknown {
    if (isError(reply)) return errorJson(reply.text)
    return this.#o.isJson ? {reply: jsonReply(reply), node: formatAddress(from)} : jsonReply(reply)
  }

  /** Errors: E_REFUSED. */
  async #requireConfirmation(words: readonly Word[]): Promise<void> {
    const texts = words.map(({text}) => text)
    const why = whyDangerous(texts, this.#o.session.db)
    if (why === undefined || this.#o.isYes) return
    if (!this.#o.isInteractive) throw new KvError('E_REFUSED', why, 'Start `kv repl` with --yes to do it.')
    if (!(await this.#o.confirm(why))) throw new KvError('E_REFUSED', 'Nothing was done.')
  }

  #unknown(words: readonly string[]): KvError {
    const {catalogue} = this.#o
    const [first = '', second = ''] = words.map((word) => word.toLowerCase())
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

  /** Prints the error. */
  fail(error: unknown): 'failed' {
    const failure = toFailure(error, {commandId: undefined})
    if (this.#o.isJson) process.stdout.write(`${JSON.stringify(failureJson(failure))}\n`)
    else this.#complain(failureLine(failure))
    return 'failed'
  }

  #note(text: string): void {
    process.stderr.write(`${this.#o.errorStyle.dim(text)}\n`)
  }

  #complain(text: string): void {
    process.stderr.write(`${this.#o.errorStyle.red('kv:')} ${text}\n`)
  }
}

function prefixed(first: string, second: string | undefined): string | undefined {
  return second === undefined ? undefined : `${first} ${second}`
}

function errorJson(text: string): object {
  return failureJson(toFailure(new KvError('E_REPLY', text), {commandId: undefined}))
}

/** An object or a list. A number alone stays text: jq would round a long one. */
function isDocument(bytes: Buffer): boolean {
  const text = utf8Text(bytes)
  if (text === null || !/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

function plain(style: ChalkInstance): ChalkInstance {
  return new (style.constructor as new (options: {level: 0}) => ChalkInstance)({level: 0})
}
