/**
 * How `kv restore --undo` writes into databases that keep serving. Internal. `id` names one run of the tool.
 *
 *   KVUNDO WATCH id ranges          until the connection closes, the node notes the deletions in these of its buckets
 *   KVUNDO REPORT event step keys   adds the undo of this event to the history
 *   KVUNDOLOAD key id records       as KVLOAD with KEEP, but also leaves out the keys that the watch has seen deleted
 *   KVUNDORENAME from to id         the same for RENAMENX, which completes a large key
 *
 * The last two fail with UNWATCHED if the bucket has had another master since the watch began.
 */
import {parseBuckets} from '../../../../base/bucket-ranges.ts'
import {ERR_UNWATCHED, UNDO_STEPS} from '../../../../protocol/undo.ts'
import {isFlushId} from '../../../../record/flush-mark.ts'
import {clientText, countText} from '../../../cluster/events/wording.ts'
import {requireAllKeys} from '../../../execution/admission/guard.ts'
import {ERR_SYNTAX, type Context} from '../../../execution/context.ts'
import {WATCHES_MAX} from '../../../execution/undo/undos.ts'
import {loadArgument} from '../../generic/dump/load.ts'
import {renamenx} from '../../generic/key.ts'
import type {ArgumentSpec, CommandSpec} from '../../../execution/command/command.ts'
import type {DeletionWatch} from '../../../execution/undo/deletion-watch.ts'

function kvundo(c: Context): void {
  if (!requireAllKeys(c, 'write')) return
  if (c.engine.cluster === null) c.fail('ERR this node is in no cluster')
  else if (c.argc === 4 && c.is(1, 'WATCH')) watch(c)
  else if (c.argc === 5 && c.is(1, 'REPORT')) report(c)
  else c.fail(ERR_SYNTAX)
}

function watch(c: Context): void {
  const [id, buckets] = [c.text(2), parseBuckets(c.text(3))]
  if (!isFlushId(id) || buckets === null) return c.fail(ERR_SYNTAX)
  const watched = c.engine.undos.watch(c.session, id, buckets)
  if (watched === null) return c.fail(`ERR ${WATCHES_MAX} other undos are running on this node`)
  c.out.bulkBuffer(Buffer.from(JSON.stringify(watched)))
}

function report(c: Context): void {
  const [event, keys] = [c.integer(2), c.integer(4)]
  const step = UNDO_STEPS.find((one) => c.is(3, one.toUpperCase()))
  if (step === undefined || !(event > 0 && keys >= 0)) return c.fail(ERR_SYNTAX)
  const count = countText(keys, 'key')
  const texts = {
    started: `began, for ${count}`,
    finished: `brought back ${count}`,
    stopped: `stopped before its end, after at least ${count}`,
  }
  const text = `The undo of event ${event} ${texts[step]}`
  c.engine.events.report({kind: 'restore', text, cause: `undo-${step}`, by: clientText(c.session)})
  c.out.ok()
}

/** Null: the error is written. */
function watchAt(c: Context, i: number): DeletionWatch | null {
  if (!requireAllKeys(c, 'write')) return null
  const found = c.database === null ? c.engine.undos.watchOf(c.text(i), c.bucket) : null
  if (found === null) c.fail(ERR_UNWATCHED)
  return found
}

function kvundoload(c: Context): void {
  const found = watchAt(c, 2)
  if (found === null) return
  c.effects.beginFlush(c.bucket, found.id)
  // A key that has expired counts too, because a client wrote it after the flush.
  loadArgument(c, 3, ({node, key, keyOff, keyLen}) => node !== 0 || found.has(key, keyOff, keyLen))
  c.effects.endGroup()
}

function kvundorename(c: Context): void {
  const found = watchAt(c, 3)
  if (found === null) return
  const name = c.copy(2)
  if (found.has(name, 0, name.length) || c.effects.has(name)) c.out.integer(0)
  else renamenx(c)
}

const key = (name: string): ArgumentSpec => ({name, type: 'key'})
const text = (name: string): ArgumentSpec => ({name, type: 'string'})
const COMMON = {group: 'server', since: '7.2.4'} as const

export const UNDO_COMMANDS: readonly CommandSpec[] = [
  {
    ...COMMON,
    name: 'kvundo',
    arity: -4,
    flags: ['admin', 'no_multi', 'noscript'],
    complexity: 'O(N) where N is the number of buckets.',
    summary: 'Prepares and reports an undo for kv restore: WATCH, REPORT.',
    args: [text('step'), {...text('argument'), multiple: true}],
    run: kvundo,
  },
  {
    ...COMMON,
    name: 'kvundoload',
    arity: 4,
    flags: ['write', 'denyoom', 'admin', 'no_multi', 'noscript'],
    keys: {first: 1, last: 1, step: 1, flags: ['RW', 'access', 'update']},
    formsKeys: true,
    complexity: 'O(N) where N is the size of the records.',
    summary: 'Brings back keys of one bucket for kv restore --undo.',
    args: [key('key'), text('id'), text('records')],
    run: kvundoload,
  },
  {
    ...COMMON,
    name: 'kvundorename',
    arity: 4,
    flags: ['write', 'admin', 'no_multi', 'noscript'],
    keys: {first: 1, last: 2, step: 1, flags: ['RW', 'access', 'update']},
    complexity: 'O(N) where N is the size of the value.',
    summary: 'Gives a large key its name for kv restore --undo.',
    args: [key('key'), key('newkey'), text('id')],
    run: kvundorename,
  },
]
