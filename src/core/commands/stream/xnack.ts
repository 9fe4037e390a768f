/** XNACK, with which a consumer gives pending entries back, so that any other can claim them at once. */
import {INT64_MAX} from '../../../base/numbers.ts'
import {ERR_NOT_INTEGER, type Context} from '../../execution/context.ts'
import {NOBODY} from '../../storage/types/stream/part-name.ts'
import {asGroup, idArgument, noGroup, openStream, setPending, shown} from './access.ts'
import type {Id} from '../../storage/types/stream/id.ts'

/** The modes of XNACK, each with its effect on the number of deliveries. */
const MODES: readonly {readonly word: string; readonly count: (before: bigint) => bigint}[] = [
  {word: 'SILENT', count: (before) => (before > 0n ? before - 1n : before)},
  {word: 'FAIL', count: (before) => before},
  {word: 'FATAL', count: () => INT64_MAX},
]

interface Options {
  first: number
  count: number
  isForced: boolean
  deliveries: bigint | null
}

/** Returns an error if they are wrong. */
function readOptions(c: Context): Options | string {
  const options: Options = {first: 0, count: 0, isForced: false, deliveries: null}
  for (let i = 4; i < c.argc; i++) {
    const hasMore = i + 1 < c.argc
    if (hasMore && c.is(i, 'IDS')) {
      options.count = Number(c.int64(++i) ?? 0)
      options.first = i + 1
      if (options.count < 1 || options.count >= 2 ** 31) return 'ERR numids must be a positive integer'
      if ((i += options.count) >= c.argc) return "ERR number of IDs doesn't match numids"
    } else if (hasMore && c.is(i, 'RETRYCOUNT')) {
      options.deliveries = c.int64(++i)
      if (options.deliveries === null) return ERR_NOT_INTEGER
      if (options.deliveries < 0n) return 'ERR Invalid RETRYCOUNT value, must be >= 0'
    } else if (c.is(i, 'FORCE')) options.isForced = true
    else return `ERR Unrecognized XNACK option '${shown(c, i)}'`
  }
  return options.first === 0 ? 'ERR syntax error, expected IDS keyword' : options
}

export function xnack(c: Context): void {
  if (!openStream(c)) return
  const {streams} = c.types
  const group = c.node === 0 ? null : streams.groups.group(c.node, c.copy(2))
  if (group === null) return noGroup(c, "No such key '$key' or consumer group '$group'", 1, 2)
  const mode = MODES.find(({word}) => c.is(3, word))
  if (mode === undefined) return c.fail('ERR mode must be SILENT, FAIL, or FATAL')
  const options = readOptions(c)
  if (typeof options === 'string') return c.fail(options)
  const ids: Id[] = []
  while (ids.length < options.count) {
    const id = idArgument(c, options.first + ids.length)
    if (id === null) return
    ids.push(id)
  }
  let count = 0
  asGroup(c, () => {
    for (const id of ids) {
      const found = streams.pending(c.node, group.number, id)
      if (found === null && !(options.isForced && streams.hasEntry(c.node, id))) continue
      const deliveries = options.deliveries ?? mode.count(found?.deliveries ?? 0n)
      setPending(c, 1, group.number, {id, consumer: NOBODY, time: 0, deliveries})
      count++
    }
  })
  c.out.integer(count)
}
