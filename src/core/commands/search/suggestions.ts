/**
 * The commands of dictionaries of suggestions. A dictionary is a key of its own, and has nothing to do with an index.
 */
import {SUGGESTION_BYTES_MAX, SUGGESTION_PAYLOAD_BYTES_MAX} from '../../../constants.ts'
import {Meter} from '../../../json/meter.ts'
import {OP_PART_DELETE, OP_PART_SET} from '../../../record/op.ts'
import {excerpt} from '../../../search/arguments.ts'
import {complete, type Entries} from '../../../search/suggest/completion.ts'
import {entryOf, nameOf, suggestionIn, type Suggestion} from '../../../search/suggest/entry.ts'
import {charactersOf} from '../../../search/text/words.ts'
import {parseDouble} from '../../../search/value.ts'
import {ERR_WRONG_TYPE, type Context} from '../../execution/context.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {startSteps, type JobContext, type Steps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {TYPE_SUGGESTIONS, typeOf} from '../../storage/keyspace/node.ts'
import {Bound} from '../../storage/types/sorted-set/bound.ts'
import {aimAtEntry, entryAt} from '../../storage/types/suggestions/suggestions-type.ts'
import {isKeyTooLong, refuse} from '../shared/arguments.ts'
import {levelRefusal} from '../shared/level.ts'
import * as spec from '../shared/spec-builders.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {SortedSetStore} from '../../storage/types/sorted-set/sorted-set-store.ts'

const PREFIX_CHARACTERS_MAX = 100
const LIMIT_DEFAULT = 5
/** TRIM drops the results that score less than this share of the best. */
const TRIM_SHARE = 0.1
const GET_FLAGS = ['FUZZY', 'WITHSCORES', 'WITHPAYLOADS', 'TRIM', 'OPTIMIZE'] as const

interface GetOptions {
  readonly prefix: Buffer
  readonly flags: Set<(typeof GET_FLAGS)[number]>
  limit: number
}

/** Sets `c.node` to the dictionary, or 0. False, with the error written, for a key of another type. */
function open(c: Context, node: number): boolean {
  c.node = node
  if (node === 0 || typeOf(c.keyspace.memory, node) === TYPE_SUGGESTIONS) return true
  c.fail(ERR_WRONG_TYPE)
  return false
}

function sizeOf(c: Context): number {
  return c.node === 0 ? 0 : c.types.suggestions.count(c.node)
}

function rankOf(store: SortedSetStore, node: number, bytes: Buffer): number {
  return store.rank(node, new Bound().atName(bytes, 0, bytes.length, false))
}

/** The text in argument 2, or null if no suggestion can have it. */
function textOf(c: Context): Buffer | null {
  const text = c.request.len[2]! > SUGGESTION_BYTES_MAX ? null : c.copy(2)
  return text === null || text.length === 0 || text.includes(0) ? null : text
}

/** The entry of this text in the open dictionary, or null. */
function findEntry(c: Context, text: Buffer): Buffer | null {
  const name = nameOf(text)
  const rank = c.node === 0 ? 0 : rankOf(c.types.suggestions, c.node, name)
  const entry = rank < sizeOf(c) ? entryAt(c.types.suggestions, c.node, rank) : null
  return entry?.subarray(0, name.length).equals(name) ? entry : null
}

function deleteEntry(c: Context, entry: Buffer): void {
  if (sizeOf(c) === 1) return c.effects.delete(c.bucket, c.node)
  const change = aimAtEntry(c.changeOf(1, c.node, OP_PART_SET), entry)
  change.op = OP_PART_DELETE
  c.node = c.effects.apply(change)
}

function parseAdd(c: Context): (Suggestion & {readonly adds: boolean}) | null {
  let [adds, payload]: [boolean, Buffer] = [false, Buffer.alloc(0)]
  for (let i = 4; i < c.argc; i++) {
    if (c.is(i, 'INCR')) adds = true
    else if (!c.is(i, 'PAYLOAD')) return refuse(c, `Unknown argument \`${excerpt(c.text(i))}\``)
    else if (++i === c.argc) return refuse(c, 'Invalid payload: Expected an argument, but none provided')
    else if (c.request.len[i]! <= SUGGESTION_PAYLOAD_BYTES_MAX) payload = c.copy(i)
    else return refuse(c, `Payload too large: it may have at most ${SUGGESTION_PAYLOAD_BYTES_MAX} bytes`)
  }
  const [text, score] = [textOf(c), Math.fround(parseDouble(c.latin1(3)))]
  if (Number.isNaN(score)) return refuse(c, 'ERR invalid score')
  if (text !== null) return {text, score, payload, adds}
  return refuse(c, `ERR a suggestion must have 1 to ${SUGGESTION_BYTES_MAX} bytes, and none that is zero`)
}

function sugadd(c: Context): void {
  const refusal = levelRefusal(c.engine, 'FT.SUGADD')
  if (refusal !== null) return c.fail(refusal)
  const wanted = parseAdd(c)
  if (wanted === null || isKeyTooLong(c, 1) || !open(c, c.lookup(1))) return
  const oldEntry = findEntry(c, wanted.text)
  const old = oldEntry && suggestionIn(oldEntry)
  const score = wanted.score + (old && wanted.adds ? old.score : 0)
  if (Number.isNaN(score)) return c.fail('ERR invalid score')
  const entry = entryOf({...wanted, score, ...(old && wanted.payload.length === 0 && {payload: old.payload})})
  if (!oldEntry?.equals(entry)) {
    c.effects.beginGroup()
    c.node = c.effects.apply(aimAtEntry(c.changeOf(1, c.node, OP_PART_SET), entry))
    if (oldEntry !== null) deleteEntry(c, oldEntry)
    c.effects.endGroup()
  }
  c.out.integer(sizeOf(c))
}

function sugdel(c: Context): void {
  if (!open(c, c.lookup(1))) return
  const text = textOf(c)
  const entry = text && findEntry(c, text)
  if (entry !== null) deleteEntry(c, entry)
  c.out.integer(entry === null ? 0 : 1)
}

function suglen(c: Context): void {
  if (open(c, c.lookupRead(1))) c.out.integer(sizeOf(c))
}

function parseGet(c: Context): GetOptions | null {
  if (charactersOf(c.latin1(2)).length > PREFIX_CHARACTERS_MAX)
    return refuse(c, `Invalid query length: a prefix may have at most ${PREFIX_CHARACTERS_MAX} characters`)
  const options: GetOptions = {prefix: c.copy(2), flags: new Set(), limit: LIMIT_DEFAULT}
  for (let i = 3; i < c.argc; i++) {
    const flag = GET_FLAGS.find((name) => c.is(i, name))
    if (flag) options.flags.add(flag)
    else if (!c.is(i, 'MAX')) return refuse(c, `Unrecognized argument: ${excerpt(c.text(i))}`)
    else if (++i < c.argc && c.index(i) >= 1) options.limit = c.index(i)
    else return refuse(c, 'MAX: expected a number of at least 1')
  }
  return options
}

function sugget(c: Context): void {
  const options = parseGet(c)
  if (options === null || !open(c, c.lookupRead(1))) return
  if (c.node === 0 || options.prefix.includes(0)) return c.out.array(0)
  const [key, store] = [new LockedKey(c, 1), c.types.suggestions]
  const entries: Entries = {
    count: sizeOf(c),
    rankOf: (bytes) => rankOf(store, key.find(), bytes),
    walk: (rank, count, visit) => store.walk(key.find(), rank, count, 1, visit),
  }
  startSteps(c, {isReadOnly: true}, (job) => replyCompletions(job, entries, options))
}

function* replyCompletions({out}: JobContext, entries: Entries, {prefix, flags, limit}: GetOptions): Steps {
  const all = yield* complete(entries, {prefix, limit, editsMax: flags.has('FUZZY') ? 1 : 0}, new Meter())
  const best = flags.has('TRIM') ? all.filter(({score}, i) => i === 0 || score >= TRIM_SHARE * all[0]!.score) : all
  out.array(best.length * (1 + Number(flags.has('WITHSCORES')) + Number(flags.has('WITHPAYLOADS'))))
  for (const {text, score, payload} of best) {
    out.bulk(text, 0, text.length)
    if (flags.has('WITHSCORES')) out.double(score)
    if (flags.has('WITHPAYLOADS') && payload.length === 0) out.null()
    else if (flags.has('WITHPAYLOADS')) out.bulk(payload, 0, payload.length)
    yield 1 + payload.length / 1024
  }
}

const {keyed} = spec.specsOf('suggestion', {complexity: 'O(log(N)) where N is the number of suggestions'})
const {KEY, optional, text} = spec

/** `since` is the version of RediSearch. */
const SPECS: readonly CommandSpec[] = [
  keyed('ft.sugadd', -4, spec.GROW, spec.oneKey('RW', 'access', 'update'), '1.0.0', {
    summary: 'Adds a suggestion to a dictionary, or changes its score.',
    args: [KEY, text('string'), spec.double('score'), optional('INCR'), optional(text('payload', 'PAYLOAD'))],
  }),
  keyed('ft.sugget', -3, spec.READ, spec.READS_KEY, '1.0.0', {
    complexity: 'O(N) where N is the number of suggestions that begin with the prefix',
    summary: 'Returns the best suggestions that begin with a prefix.',
    args: [
      KEY,
      text('prefix'),
      ...['FUZZY', 'WITHSCORES', 'WITHPAYLOADS', 'TRIM'].map((flag) => optional(flag)),
      optional(spec.integer('max', 'MAX')),
    ],
  }),
  keyed('ft.sugdel', 3, spec.WRITE, spec.oneKey('RW', 'delete'), '1.0.0', {
    summary: 'Deletes a suggestion.',
    args: [KEY, text('string')],
  }),
  keyed('ft.suglen', 2, spec.READ_FAST, spec.oneKey('RO'), '1.0.0', {
    complexity: 'O(1)',
    summary: 'Counts the suggestions of a dictionary.',
    args: [KEY],
  }),
]

export const SUGGESTION_COMMANDS: readonly CommandSpec[] = withHandlers(SPECS, {
  'ft.sugadd': sugadd,
  'ft.sugget': sugget,
  'ft.sugdel': sugdel,
  'ft.suglen': suglen,
})
