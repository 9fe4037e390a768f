/**
 * SORT and SORT_RO. The keys that BY and GET form must be in the bucket of the sorted key, as in a Valkey 8 cluster.
 */
import {SORT_STORED_BYTES_MAX, SORT_STORED_ELEMENTS_MAX} from '../../../../constants.ts'
import {TYPE_LIST, TYPE_SET, TYPE_SORTED_SET, typeOf} from '../../../storage/keyspace/node.ts'
import {isKeyTooLong} from '../../shared/arguments.ts'
import {ERR_WRONG_TYPE} from '../../../execution/context.ts'
import {startSteps} from '../../../execution/running/generator-job.ts'
import {withHandlers} from '../../../execution/handlers.ts'
import {LockedKey} from '../../../execution/running/locked-key.ts'
import {Rows} from './rows.ts'
import {NO_ELEMENTS, costOf, select} from './selection.ts'
import {readSortOptions, type SortOptions} from './sort-options.ts'
import {SORT_SPECS} from './sort-specs.ts'
import {storeList} from './store-list.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {CommandSpec} from '../../../execution/command/command.ts'
import type {Context} from '../../../execution/context.ts'
import type {JobContext, Steps} from '../../../execution/running/generator-job.ts'
import type {Pattern} from './pattern.ts'
import type {Selection} from './selection.ts'

const ERR_TOO_LARGE = 'ERR the result of SORT is too large to store: use LIMIT'
const SORTABLE = [TYPE_LIST, TYPE_SET, TYPE_SORTED_SET]
const NOTHING = Buffer.alloc(0)

function sort(c: Context, mayStore: boolean): void {
  const options = readSortOptions(c, mayStore)
  if (options === null) return
  const {destination, by, gets} = options
  const node = c.lookupRead(1)
  const type = node === 0 ? TYPE_LIST : typeOf(c.keyspace.memory, node)
  if (!SORTABLE.includes(type)) return c.fail(ERR_WRONG_TYPE)
  if (destination !== 0) {
    if (isKeyTooLong(c, destination)) return
    // If the destination has expired, this deletes it first.
    c.lookup(destination)
  }
  // A set has no order, but a stored result or a script must be deterministic. So sort it anyway.
  if (type === TYPE_SET && !options.sorts && (destination !== 0 || c.isOfScript)) options.sorts = options.isAlpha = true
  const source = new LockedKey(c, 1)
  const target = destination === 0 ? null : new LockedKey(c, destination)
  const locksBucket = by !== null || gets.some((pattern) => pattern.readsKeys)
  // The reply may show any key of the bucket, so it waits until the replicas have all of them.
  if (locksBucket) c.engine.gate?.touch(c.bucket, target !== null)
  const selection = node === 0 ? null : select(source, options, c.expiredAt)
  startSteps(c, {isReadOnly: target === null, locksBucket}, (job) => sortInSteps(job, selection, options, target))
}

function* sortInSteps(
  job: JobContext,
  selecting: ReturnType<typeof select> | null,
  options: SortOptions,
  target: LockedKey | null,
): Steps {
  const selection = selecting === null ? NO_ELEMENTS : yield* selecting
  if (selection === null) job.out.error("ERR One or more scores can't be converted into double")
  else if (target === null) yield* give(job.out, selection, options.gets)
  else yield* store(job, selection, options.gets, target)
}

function* give(out: ReplyWriter, selection: Selection, gets: readonly Pattern[]): Steps {
  out.array(selection.count * Math.max(gets.length, 1))
  yield* eachValue(selection, gets, (value) => (value === null ? out.null() : out.bulkBuffer(value)))
}

function* store(job: JobContext, selection: Selection, gets: readonly Pattern[], target: LockedKey): Steps {
  const {out} = job
  const count = selection.count * Math.max(gets.length, 1)
  if (count > SORT_STORED_ELEMENTS_MAX) return out.error(ERR_TOO_LARGE)
  const rows = new Rows(count)
  for (const cost of eachValue(selection, gets, (value) => rows.add(value ?? NOTHING, 0, value?.length ?? 0))) {
    if (rows.bytes > SORT_STORED_BYTES_MAX) return out.error(ERR_TOO_LARGE)
    yield cost
  }
  yield* storeList(job, target, rows)
  out.integer(count)
}

/** Visits what each pattern gives for each element; without patterns, the elements. */
function* eachValue(selection: Selection, gets: readonly Pattern[], visit: (value: Buffer | null) => void): Steps {
  for (let i = 0; i < selection.count; i++) {
    const element = selection.at(i)
    if (gets.length === 0) visit(element)
    yield costOf(element.length)
    for (const pattern of gets) {
      const value = pattern.valueFor(element)
      visit(value)
      yield costOf(pattern.bytes + element.length + (value?.length ?? 0))
    }
  }
}

export const SORT_COMMANDS: readonly CommandSpec[] = withHandlers(SORT_SPECS, {
  sort: (c) => sort(c, true),
  sort_ro: (c) => sort(c, false),
})
