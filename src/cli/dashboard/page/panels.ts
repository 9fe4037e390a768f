/** The parts of the page that are text: the verdict and the tables. */
import {BUCKET_COUNT} from '../../../constants.ts'
import {counted, formatBytes, formatCount, formatUptime} from '../../../tools/text/units.ts'
import {byId, element, prose, show, table, type Column, type Content} from './dom.ts'
import {known, latencyText, nodeColour, timeText, toneOf} from './format.ts'
import type {HistoryEvent} from '../../../base/monitoring/cluster-event.ts'
import type {Frame, FrameDatabase, FrameIndex, FrameMove, FrameNode, SlowRequest, Verdict} from '../frame.ts'

const HEALTH: Readonly<Record<Verdict['health'], readonly [title: string, tone: string]>> = {
  healthy: ['Healthy', 'good'],
  'at risk': ['At risk', 'warn'],
  unhealthy: ['Unhealthy', 'bad'],
  unreachable: ['No node answers', 'bad'],
}
const STATUS: Readonly<Record<FrameNode['status'], readonly [text: string, tone: string]>> = {
  up: ['up', 'good'],
  leaving: ['leaving', 'warn'],
  silent: ['no answer', 'bad'],
  down: ['down', 'bad'],
}
const MOVE_KINDS: Readonly<Record<FrameMove['kind'], string>> = {copy: 'copy', master: 'new master', drop: 'drop'}
/** A share of `maxmemory`. */
const NEARLY_FULL = 0.9

const badge = (text: string, tone: string): Content => element('span', `badge ${tone}`, text)
const muted = (text: string): Content => element('span', 'muted', text)

const NODE_COLUMNS: readonly Column<FrameNode>[] = [
  {title: 'Address', style: 'address', cell: ({slot, address}) => [swatch(slot), address]},
  {title: 'Status', cell: ({status}) => badge(...STATUS[status])},
  {title: 'Role', style: 'minor', cell: ({role}) => muted(role)},
  {title: 'Master of', style: 'number wide', cell: ({masters}) => formatCount(masters)},
  {title: 'Replica of', style: 'number extra', cell: ({masters, copies}) => formatCount(copies - masters)},
  {title: 'Keys', style: 'number wide', cell: ({keys}) => known(keys, formatCount)},
  {title: 'Clients', style: 'number extra', cell: ({clients}) => known(clients, formatCount)},
  {title: 'Requests/s', style: 'number wide', cell: ({requestsPerSecond}) => known(requestsPerSecond, formatCount)},
  {title: 'p99', style: 'number minor', cell: ({p99Us}) => known(p99Us, latencyText)},
  {
    title: 'CPU',
    style: 'number minor',
    cell: ({cpuShare}) => known(cpuShare, (share) => `${Math.round(100 * share)} %`),
  },
  {title: 'Lag', style: 'number minor', cell: ({replicationLagBytes}) => known(replicationLagBytes, formatBytes)},
  {title: 'Disk', style: 'number minor', cell: ({diskBytes}) => known(diskBytes, formatBytes)},
  {title: 'Saved', style: 'number minor', cell: ({savedBytes}) => known(savedBytes, formatBytes)},
  {title: 'Memory', style: 'number', cell: memoryOf},
]
const DATABASE_COLUMNS: readonly Column<FrameDatabase>[] = [
  {title: 'Name', cell: ({db}) => `db${db}`},
  {title: 'Master', style: 'address', cell: ({master}) => master},
  {title: 'Replicas', style: 'number', cell: ({replicas}) => String(replicas.length)},
  {title: 'Keys', style: 'number', cell: ({keys}) => known(keys, formatCount)},
  {
    title: 'Memory',
    style: 'number',
    cell: ({bytes, maxBytes}) => memoryOf({memoryBytes: bytes, memoryMaxBytes: maxBytes}),
  },
  {title: 'Requests', style: 'number minor', cell: ({requests}) => formatCount(requests)},
  {title: 'Evicted', style: 'number wide', cell: ({evictions}) => formatCount(evictions)},
]
const MOVE_COLUMNS: readonly Column<FrameMove>[] = [
  {title: 'From, to', style: 'text', cell: ({from, to}) => `${from} → ${to}`},
  {title: 'What', cell: ({kind}) => muted(MOVE_KINDS[kind])},
  {title: 'Buckets', style: 'number', cell: ({count}) => formatCount(count)},
]
const EVENT_COLUMNS: readonly Column<HistoryEvent>[] = [
  {title: 'Time', cell: ({time}) => muted(timeText(time))},
  {title: 'Kind', style: 'wide', cell: ({kind}) => badge(kind, toneOf(kind))},
  {
    title: 'What happened',
    style: 'text',
    cell: ({text, by}) => [...prose(text), by ? element('small', '', `by ${by}`) : ''],
  },
]
const SLOW_COLUMNS: readonly Column<SlowRequest>[] = [
  {title: 'Time', cell: ({time}) => muted(timeText(time))},
  {title: 'Took', style: 'number', cell: ({us}) => latencyText(us)},
  {
    title: 'Request',
    style: 'text',
    cell: ({command, client, node}) => [element('code', '', command), element('small', '', `${client} on ${node}`)],
  },
]

const INDEX_COLUMNS: readonly Column<FrameIndex>[] = [
  {
    title: 'Index',
    style: 'text',
    cell: ({name, db}) => [name, element('small', '', db === '' ? 'cluster port' : `db${db}`)],
  },
  {title: 'Documents', style: 'number', cell: (row) => countIn(row, row.documents)},
  {title: 'Failures', style: 'number', cell: (row) => countIn(row, row.failures)},
  {title: 'Memory', style: 'number wide', cell: ({bytes}) => formatBytes(bytes)},
  {title: 'Built', style: 'number wide', cell: ({built}) => `${Math.floor(100 * built)} %`},
  {title: 'Linked', style: 'number wide', cell: ({linked}) => `${Math.floor(100 * linked)} %`},
]

const SILENCES = {
  disconnected: ['Disconnected', '`kv dashboard` does not answer. Below is what it saw last.'],
  refused: ['Disconnected', '`kv dashboard` has restarted. Open the new address that it has printed.'],
  waiting: [
    'Waiting for the cluster',
    'No node has answered for several seconds. Below is what the dashboard saw last.',
  ],
} as const

function countIn({isEstimate}: FrameIndex, count: number | null): string {
  return `${isEstimate && count ? '≈ ' : ''}${known(count, formatCount)}`
}

/** Each master counts its own keys, so the sum lacks those of a master that does not answer. */
export function showKeyCount({nodes}: Frame): void {
  const counts = nodes.filter(({masters}) => masters > 0).map(({keys}) => keys)
  const total = counted(
    counts.reduce((sum: number, keys) => sum + (keys ?? 0), 0),
    'key',
  )
  show('key-count', counts.every((keys) => keys === null) ? '' : counts.includes(null) ? `at least ${total}` : total)
}

export function showTables({nodes, databases, moves, events, slowLog, indexes}: Frame): void {
  // In a long list, a node in trouble must not be out of sight.
  const troubleFirst = nodes.toSorted((a, b) => Number(a.status === 'up') - Number(b.status === 'up'))
  show('node-count', formatCount(nodes.length))
  show('nodes', table(NODE_COLUMNS, troubleFirst, 'No nodes are known.'))
  show('databases', table(DATABASE_COLUMNS, databases ?? [], 'No node has a standalone port.'))
  show('moves', table(MOVE_COLUMNS, moves, 'No bucket is moving.'))
  show('events', table(EVENT_COLUMNS, events, 'No events yet.'))
  show('indexes', table(INDEX_COLUMNS, indexes, 'There are none. FT.CREATE makes one.'))
  show('slow-log', table(SLOW_COLUMNS, slowLog, 'No request was slow.'))
}

export function showBackup({backup, samples}: Frame): void {
  if (backup === null) return show('backup')
  const age =
    backup.time === null
      ? 'no backup yet'
      : `last backup ${formatUptime(Math.max(0, samples.at(-1)!.time - backup.time) / 1_000)} ago`
  show('backup', backup.hasFailed ? badge(`${age}; the latest has failed`, 'bad') : muted(age))
}

export function showVerdict({verdict: {health, problems, notes}, nodes, buckets}: Frame): void {
  const copies = buckets.wantedCopies === 1 ? '1 copy' : `${buckets.wantedCopies} copies`
  const summary = {
    healthy: `${counted(nodes.length, 'node')}. All ${formatCount(BUCKET_COUNT)} buckets are served, with ${copies} of each.`,
    'at risk': `${counted(problems.length, 'problem')}. The command below each one fixes it, or is the first step.`,
    unhealthy:
      'Clients cannot reach some of their data. The command below each problem fixes it, or is the first step.',
    unreachable: 'The dashboard keeps trying. Below is what it saw last.',
  }[health]
  const items = problems.map(({text, command}) => element('li', '', ...prose(text), element('code', '', command)))
  const list = items.length > 0 ? [element('ol', '', ...items)] : []
  showBanner(...HEALTH[health], summary, ...list, ...notes.map((note) => element('p', 'muted', ...prose(note))))
  document.body.classList.toggle('stale', health === 'unreachable')
}

export function showSilence(kind: keyof typeof SILENCES): void {
  const [title, text] = SILENCES[kind]
  showBanner(title, 'warn', ...prose(text))
  document.body.classList.add('stale')
}

function showBanner(title: string, tone: string, ...content: readonly Content[]): void {
  document.title = `${title} · kv`
  byId('verdict').className = `card ${tone}`
  show('verdict', element('h2', '', title), ...content)
}

function swatch(slot: number): Content {
  const made = element('span', 'swatch')
  made.style.background = nodeColour(slot)
  made.dataset['slot'] = String(slot)
  return made
}

function memoryOf({
  memoryBytes,
  memoryMaxBytes,
}: Pick<FrameNode, 'memoryBytes' | 'memoryMaxBytes'>): Content | Content[] {
  if (memoryBytes === null || !memoryMaxBytes) return known(memoryBytes, formatBytes)
  const tone = memoryBytes >= NEARLY_FULL * memoryMaxBytes ? 'warn' : ''
  const limit = element('span', 'muted wide', ` of ${formatBytes(memoryMaxBytes)}`)
  return [element('span', `tinted ${tone}`, formatBytes(memoryBytes)), limit]
}
