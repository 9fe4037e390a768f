/**
 * Starts and runs the console: it connects, builds the catalogue of commands, and reads from a terminal or a script.
 */
import type {ChalkInstance} from 'chalk'
import {formatAddress, type Address} from '../base/address.ts'
import {accessEnv, type AccessFlags} from '../cli/connection/connect.ts'
import {counted} from '../tools/text/units.ts'
import {isRichTerminal} from '../cli/output/style.ts'
import {KV_VERSION} from '../constants.ts'
import {askPerson} from './ask-person.ts'
import {adminCommands, Catalogue} from './catalogue.ts'
import {ClusterSession} from './cluster-session.ts'
import {complete} from './completion.ts'
import {refuseWideFlush} from '../cli/connection/data-target.ts'
import {Console, type ConsoleOptions} from './console.ts'
import {parseDocs} from './command-docs.ts'
import {hintFor} from './hints.ts'
import {historyPath} from './history.ts'
import {Nodes} from './nodes.ts'
import {runScript} from './script.ts'
import {sourcesOf} from './sources.ts'
import {runTerminal} from './terminal.ts'
import type {Access} from '../client/connection/access.ts'

export interface RunConsole {
  readonly seeds: readonly Address[]
  readonly access: Access
  /** The flags that `access` was read from. */
  readonly flags: AccessFlags
  readonly db?: number | undefined
  /** The addresses that the user typed, if `seeds` are the standalone ports that were found from them. */
  readonly named?: readonly Address[]
  readonly commands: Parameters<typeof adminCommands>[0]
  readonly isJson: boolean
  /** As in `DataTarget`. */
  readonly namesZero?: boolean
  readonly isYes: boolean
  readonly keepsGoing: boolean
  readonly style: ChalkInstance
  readonly errorStyle: ChalkInstance
  /** Begin with a line that shows the version and the cluster. Default true. */
  readonly isGreeting?: boolean
  /** Called when the prompt is ready, with a function that prints a line above it. */
  readonly onOpen?: (tell: (line: string) => void) => void
}

const NO_SELECT =
  'This console is on a cluster port, where SELECT reaches no database. For the keys of one, start `kv repl --db N`.'

/**
 * Resolves to true if no command failed, or if a person saw the failure. Errors: E_CONNECT and related codes if no node
 * answers.
 */
export async function runConsole(options: RunConsole): Promise<boolean> {
  const {access, errorStyle, seeds, db, named} = options
  const note = (text: string): void => void process.stderr.write(`${errorStyle.dim(text)}\n`)
  const session = await ClusterSession.connect(seeds, {...access, db}, note, named)
  try {
    const [docs, table] = [await session.ask('COMMAND', 'DOCS'), await session.ask('COMMAND')]
    const catalogue = new Catalogue(adminCommands(options.commands), parseDocs(docs, table))
    const nodes = new Nodes(session)
    const isInteractive = process.stdin.isTTY === true && process.stdout.isTTY === true
    const console = new Console({
      ...{session, catalogue, isInteractive, isJson: options.isJson, isYes: options.isYes, access},
      accessEnv: accessEnv(access, options.flags),
      ...{style: options.style, errorStyle, findNode: (text) => nodes.find(text), confirm: askPerson},
      onClusterPort: async (name) => {
        if (name === 'SELECT') note(NO_SELECT)
        await refuseWideFlush(options, name)
      },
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
  readonly session: ClusterSession
  readonly catalogue: Catalogue
  readonly nodes: Nodes
  readonly console: Console
  readonly note: (text: string) => void
  readonly options: RunConsole
}

async function talk({session, catalogue, nodes, console, note, options}: Talk): Promise<void> {
  const {style, isGreeting = true, onOpen} = options
  await nodes.look()
  const about = nodes.clusterName === '' ? '' : `, cluster ${nodes.clusterName}, ${counted(nodes.count, 'node')}`
  if (isGreeting) note(`kv ${KV_VERSION}${about}. Type help, or Ctrl-D to leave.`)
  const sources = sourcesOf(session, nodes)
  await runTerminal({
    style,
    isRich: isRichTerminal(process.stdout),
    historyPath: historyPath(),
    prompt: () => promptOf(session, nodes, style),
    hint: (line) => hintFor(line, catalogue),
    complete: (line) => complete(line, catalogue, sources),
    run: async (text, signal) => {
      const outcome = await console.run(text, signal)
      await nodes.look()
      return outcome !== 'leave'
    },
    note,
    ...(onOpen && {onOpen}),
  })
}

/**
 * `demo1234 127.0.0.1:7379> `: which cluster, which of its nodes, which database, and whether a transaction is open.
 */
function promptOf(session: ClusterSession, nodes: Nodes, style: ChalkInstance): string {
  const columns = process.stdout.columns || 80
  const address = formatAddress(session.home)
  const name =
    nodes.clusterName === '' || columns < 2 * (address.length + nodes.clusterName.length) ? '' : `${nodes.clusterName} `
  const database = session.db === undefined ? '' : `[${session.db}]`
  const mark = session.isInTransaction ? '(tx)> ' : '> '
  return `${style.dim(name)}${style.green(columns < 2 * address.length ? '' : address)}${database}${mark}`
}
