/** What the demo prints when it is ready. */
import type {ChalkInstance} from 'chalk'
import {BUCKET_COUNT} from '../../constants.ts'
import {shortId} from '../../tools/cluster/cluster-state.ts'
import {formatCount} from '../../tools/text/units.ts'
import {renderTable} from '../output/table.ts'
import {demoSearchLine} from './demo-index.ts'
import {killLine, type DemoFacts} from './demo.ts'

/** Also the output of `--json`. */
export interface DemoReport extends DemoFacts {
  /** Lines to paste into another terminal. */
  readonly try: readonly string[]
  readonly dashboard: string
}

export function demoText(demo: DemoReport, replicas: number, style: ChalkInstance): string {
  const nodes = demo.nodes.filter(({name}) => name !== 'log')
  const rows = demo.nodes.map((node) => [
    shortId(node.nodeId),
    style.green(node.address),
    node.name === 'log' ? 'the data log' : `${formatCount(node.bucketCount)} of ${formatCount(BUCKET_COUNT)}`,
    String(node.pid),
    String(node.standalonePort ?? '-'),
    String(node.sentinelPort ?? '-'),
  ])
  const titles = ['NODE', 'ADDRESS', 'BUCKETS', 'PID', 'STANDALONE', 'SENTINEL'].map((title) => ({title}))
  const count = demo.nodes.length === 1 ? 'One node' : `${demo.nodes.length} nodes`
  const watching = demo.logDir === undefined ? '' : ', and watch it'
  const victim = replicas > 0 ? nodes[2] : undefined
  const sections = [
    [
      `${style.bold(`${count}, all yours`)}, and ready after ${(demo.readyMs / 1000).toFixed(1)} s.`,
      renderTable(titles, rows, style.bold),
    ],
    [`Say hello from another terminal, in any of three languages${watching}:`, demo.try.join('\n')],
    [
      'A non-cluster client sees one Redis server with the same keys:',
      `redis-cli -u ${style.green(demo.url)} GET greeting`,
    ],
    ['Through its proxy, that client does not notice when a node dies:', style.green(demo.proxyUrl)],
    ['Search its five planets:', demoSearchLine(nodes[0]!.standalonePort!)],
    ['Watch it in a browser:', style.green(demo.dashboard)],
    ...(victim ? [['Then kill a node, and see that nothing is lost:', killLine([victim])]] : []),
    ['Or pull the plug on all of them. They come back, and so does your data:', killLine(nodes)],
  ]
  return sections.map(([title, body]) => `\n${title}\n\n${body!.replace(/^(?=.)/gm, '  ')}\n`).join('')
}
