/** What `kv start` prints when it is ready: its URL, its data, and what to type next. */
import {relative} from 'node:path'
import type {ChalkInstance} from 'chalk'
import {KV_VERSION} from '../../constants.ts'
import {selfCommand, shellQuote} from '../../tools/text/shell-quote.ts'
import {serverHere} from '../connection/local-server.ts'
import {renderTable} from '../output/table.ts'
import type {ServerStarted} from './run-server.ts'

/** Several lines, with a blank one before and after. */
export function serverBanner(started: ServerStarted, isTemporary: boolean, style: ChalkInstance): string {
  const {url, pid, dataDir, processes} = started
  const nodes = processes.filter(({kind}) => kind === 'node')
  const where = serverHere()?.pid === pid ? '' : ` --node ${shellQuote(nodes[0]!.address)}`
  const kv = (command: string, rest = ''): string => `${selfCommand()} ${command}${where}${rest}`
  const near = relative('.', dataDir)
  const facts: (readonly [string, string])[] = [
    ['data', isTemporary ? 'temporary' : near.startsWith('..') ? dataDir : `./${near}`],
    ['try', kv('exec', ' SET greeting hello')],
    ['', kv('repl')],
    ['watch', kv('dashboard')],
    ...(nodes.length > 1 ? [['break', `kill -9 ${nodes.at(-1)!.pid}, and see that no client notices`] as const] : []),
    ['stop', isTemporary ? 'Ctrl-C, which deletes the data' : 'Ctrl-C. The same line brings your data back'],
  ]
  const rows = processes.map(({name, address, pid}) => [name, address, String(pid)])
  const table = renderTable([{title: 'PROCESS'}, {title: 'ADDRESS'}, {title: 'PID'}], rows, style.bold)
  const paragraphs = [
    `${style.bold(`kv ${KV_VERSION}`)} is ready at ${style.green.bold(url)}`,
    ...(processes.length > 1 ? [table] : []),
    facts.map(([name, value]) => `${style.dim(name.padEnd(6))} ${value}`).join('\n'),
  ]
  return `\n${paragraphs.join('\n\n').replace(/^(?=.)/gm, '  ')}\n`
}
