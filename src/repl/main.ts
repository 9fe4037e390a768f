/**
 * Starts and runs the console: it connects, builds the catalogue of commands, and reads from a terminal or a script.
 */
import type {ChalkInstance} from 'chalk'
import {formatAddress} from '../base/address.ts'
import {Session} from '../cli/exec/session/session.ts'
import {counted} from '../tools/text/units.ts'
import {isRichTerminal} from '../cli/output/style.ts'
import {KV_VERSION} from '../constants.ts'
import {askPerson} from './ask-person.ts'
import {adminCommands, Catalogue} from './catalogue.ts'
import {complete} from './completion.ts'
import {Console, type ConsoleOptions} from './console.ts'
import {parseDocs} from './command-docs.ts'
import {hintFor} from './hints.ts'
import {historyPath} from './history.ts'
import {Nodes} from './nodes.ts'
import {runScript} from './script.ts'
import {sourcesOf} from './sources.ts'
import {runTerminal} from './terminal.ts'
import type {AccessFlags} from '../cli/connection/connect.ts'
import type {DataTarget} from '../cli/connection/data-target.ts'

/** A request that certainly did not run is retried for this long, for example while a node leaves. */
const RETRY_MS = 5_000

export interface RunConsole extends DataTarget {
  /** The flags that `access` was read from. */
  readonly flags: AccessFlags
  readonly commands: Parameters<typeof adminCommands>[0]
  readonly isJson: boolean
  readonly isYes: boolean
  /** A script may use this machine's files and programs. A person at a terminal always may. */
  readonly allowsShell?: boolean
  readonly keepsGoing: boolean
  readonly style: ChalkInstance
  readonly errorStyle: ChalkInstance
  /** Begin with a line that shows the version and the cluster. Default true. */
  readonly isGreeting?: boolean
  /** Called when the prompt is ready, with a function that prints a line above it. */
  readonly onOpen?: (tell: (line: string) => void) => void
}

/**
 * Resolves to true if no command failed, or if a person saw the failure. Errors: E_CONNECT and related codes if no node
 * answers.
 */
export async function runConsole(options: RunConsole): Promise<boolean> {
  const {errorStyle, flags, isJson, isYes, style} = options
  const note = (text: string): void => void process.stderr.write(`${errorStyle.dim(text)}\n`)
  const session = await Session.open(options, {retryMs: RETRY_MS, note})
  try {
    const {given} = session.ports
    const ask = async (...words: readonly string[]) => (await given.sendTo(given.home, words)).reply
    const catalogue = new Catalogue(
      adminCommands(options.commands),
      parseDocs(await ask('COMMAND', 'DOCS'), await ask('COMMAND')),
    )
    // This finds the other nodes, which take over if the first one fails.
    await session.look()
    const nodes = new Nodes(session)
    const isInteractive = process.stdin.isTTY === true && process.stdout.isTTY === true
    const allowsShell = process.stdin.isTTY === true || options.allowsShell === true
    const console = new Console({
      ...{session, catalogue, isInteractive, isJson, isYes, allowsShell, flags},
      ...{style, errorStyle, findNode: (text) => nodes.find(text), confirm: askPerson},
    } satisfies ConsoleOptions)
    if (isInteractive) {
      await talk({session, catalogue, nodes, console, note, options})
      return true
    }
    const quiet = new AbortController()
    process.once('SIGINT', () => quiet.abort())
    return await runScript({
      input: process.stdin,
      keepsGoing: options.keepsGoing,
      run: (text) => console.run(text, quiet.signal),
      refuse: (error) => void console.fail(error),
      unfinished: (text) => console.run(text, quiet.signal),
      failed: (line) => note(`The script ${options.keepsGoing ? 'failed' : 'stopped'} at line ${line}.`),
    })
  } finally {
    await session.close()
  }
}

interface Talk {
  readonly session: Session
  readonly catalogue: Catalogue
  readonly nodes: Nodes
  readonly console: Console
  readonly note: (text: string) => void
  readonly options: RunConsole
}

async function talk({session, catalogue, nodes, console, note, options}: Talk): Promise<void> {
  const {style, isGreeting = true, onOpen} = options
  const about = nodes.clusterName === '' ? '' : `, cluster ${nodes.clusterName}, ${counted(nodes.count, 'node')}`
  if (isGreeting) note(`kv ${KV_VERSION}${about}. Type help, or Ctrl-D to leave.`)
  const sources = sourcesOf(session, nodes)
  await runTerminal({
    style,
    isRich: isRichTerminal(process.stdout),
    historyPath: historyPath(),
    prompt: () => promptOf(session, nodes, style),
    isCommand: (text) => console.isCommand(text),
    hint: (line) => hintFor(line, catalogue),
    complete: (line) => complete(line, catalogue, sources),
    run: async (text, signal) => {
      const outcome = await console.run(text, signal)
      await session.lookAfresh()
      return outcome !== 'leave'
    },
    note,
    ...(onOpen && {onOpen}),
  })
}

/**
 * `demo1234 127.0.0.1:7379[0]> `: which cluster, which of its nodes, which keys, and whether a transaction is open.
 */
function promptOf(session: Session, nodes: Nodes, style: ChalkInstance): string {
  const columns = process.stdout.columns || 80
  const address = formatAddress(session.home)
  const name =
    nodes.clusterName === '' || columns < 2 * (address.length + nodes.clusterName.length) ? '' : `${nodes.clusterName} `
  const database = keysLabel(session)
  const mark = session.isInTransaction ? '(tx)> ' : '> '
  return `${style.dim(name)}${style.green(columns < 2 * address.length ? '' : address)}${database}${mark}`
}

/** Empty for a cluster without standalone ports, where there is nothing to choose. */
function keysLabel({choice, reach, ports}: Session): string {
  if (typeof choice === 'number') return `[${choice}]`
  if (reach !== 'cluster') return reach === 'both' ? '[0+cluster]' : '[0]'
  return ports.addresses('standalone').length > 0 ? '[cluster]' : ''
}
