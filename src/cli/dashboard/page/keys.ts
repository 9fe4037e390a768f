/** The panel about keys. Its button asks the server to count them. */
import {counted, formatBytes, formatCount} from '../../../tools/text/units.ts'
import type {KeysView, PrefixRow} from '../frame.ts'
import {byId, element, prose, show, table, type Column, type Content} from './dom.ts'
import {clockText} from './format.ts'

const name = (title: string): Column<{readonly name: string}> => ({
  title,
  style: 'text',
  cell: (row) => element('code', '', row.name),
})
const MEMORY: Column<{readonly bytes: number}> = {
  title: 'Memory',
  style: 'number',
  cell: ({bytes}) => formatBytes(bytes),
}

const PREFIX_COLUMNS: readonly Column<PrefixRow>[] = [
  name('Prefix'),
  {title: 'Keys', style: 'number', cell: ({keys}) => formatCount(keys)},
  MEMORY,
  {title: 'No TTL', style: 'number minor', cell: ({bytesWithoutTtl}) => formatBytes(bytesWithoutTtl)},
]
const LARGEST_COLUMNS: readonly Column<KeysView['largest'][number]>[] = [
  name('Largest key'),
  {title: 'Type', style: 'minor', cell: ({type}) => type},
  MEMORY,
]
const HOTTEST_COLUMNS: readonly Column<KeysView['hottest'][number]>[] = [
  name('Hottest key'),
  {title: 'Requests/s', style: 'number', cell: ({requestsPerSecond}) => formatCount(requestsPerSecond)},
]

export function offerKeys(): void {
  const button = byId('count-keys')
  const count = async (): Promise<void> => {
    // A disabled button would lose the keyboard's focus.
    if (button.ariaDisabled === 'true') return
    button.ariaDisabled = 'true'
    show('keys-summary', 'The masters are reading their keys...')
    const view = await fetch('keys')
      .then((response) => response.json() as Promise<KeysView | string>)
      .catch(() => '`kv dashboard` does not answer.')
    button.ariaDisabled = 'false'
    show('keys-summary', ...prose(typeof view === 'string' ? view : summaryOf(view)))
    show('keys', ...(typeof view === 'string' || view.total.keys === 0 ? [] : tablesOf(view)))
  }
  button.addEventListener('click', () => void count())
}

function summaryOf({time, total, missingBuckets}: KeysView): string {
  const missing = missingBuckets > 0 ? ` No node served ${counted(missingBuckets, 'bucket')}.` : ''
  return `${counted(total.keys, 'key')} in ${formatBytes(total.bytes)} at ${clockText(time)}.${missing} \`kv keys\` shows more.`
}

function tablesOf({prefixes, largest, hottest}: KeysView): Content[] {
  return [
    table(PREFIX_COLUMNS, prefixes, ''),
    table(LARGEST_COLUMNS, largest, ''),
    table(HOTTEST_COLUMNS, hottest, 'No client used a key while requests were counted.'),
  ].map((one) => element('div', '', one))
}
