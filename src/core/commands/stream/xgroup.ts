/** XGROUP: groups and their consumers. */
import {ERR_NOT_INTEGER} from '../../execution/context.ts'
import {EVENT_STREAM} from '../../storage/changes/events.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {
  ERR_NO_NUMBER,
  consumerArgument,
  deleteGroup,
  idArgument,
  noGroup,
  openStream,
  setGroup,
  setHead,
  wrongSubcommand,
} from './access.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {deleteConsumer} from './jobs-consumer.ts'
import {NOT_KNOWN} from '../../storage/types/stream/part-value.ts'
import type {Context} from '../../execution/context.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {Group} from '../../storage/types/stream/part-value.ts'

const KEY = 2
const NAME = 3
const ERR_NO_STREAM =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to ' +
  'create an empty stream automatically.'

interface Options {
  makesStream: boolean
  entriesRead: bigint
}

/** Null if the error is written. */
function optionsOf(c: Context, isCreate: boolean): Options | null {
  const options: Options = {makesStream: false, entriesRead: NOT_KNOWN}
  for (let i = 5; i < c.argc; i++) {
    if (isCreate && c.is(i, 'MKSTREAM')) options.makesStream = true
    else if (c.is(i, 'ENTRIESREAD') && i + 1 < c.argc) {
      const count = c.int64(++i)
      if (count === null || count < NOT_KNOWN) {
        c.fail(count === null ? ERR_NOT_INTEGER : 'ERR value for ENTRIESREAD must be positive or -1')
        return null
      }
      options.entriesRead = count
    } else {
      wrongSubcommand(c)
      return null
    }
  }
  return options
}

/** Parses argument 4 as an id, where `$` is the stream's last id. Null if an error was written. */
function positionOf(c: Context, isOpen: boolean): Id | null {
  if (c.text(4) !== '$') return idArgument(c, 4, 0n, isOpen)
  return c.node === 0 ? 0n : c.types.streams.parts.head.lastId(c.node)
}

/**
 * The group that is named, of a stream that must be there; null if there is none, undefined if the error is written.
 */
function findGroup(c: Context): Group | null | undefined {
  if (!openStream(c, KEY)) return undefined
  if (c.node !== 0) return c.types.streams.groups.group(c.node, c.copy(NAME))
  c.fail(ERR_NO_STREAM)
  return undefined
}

/** As `findGroup`, but the group must be there, too. */
function needGroup(c: Context): Group | null {
  const group = findGroup(c)
  if (group === null) noGroup(c, "No such consumer group '$group' for key name '$key'", KEY, NAME)
  return group ?? null
}

export function create(c: Context): void {
  const options = optionsOf(c, true)
  if (options === null || isKeyTooLong(c, KEY) || !openStream(c, KEY)) return
  if (c.node === 0 && !options.makesStream) return c.fail(ERR_NO_STREAM)
  const lastId = positionOf(c, false)
  if (lastId === null) return
  const {groups} = c.types.streams
  const name = c.copy(NAME)
  if (c.node !== 0 && groups.group(c.node, name) !== null) {
    return c.fail('BUSYGROUP Consumer Group name already exists')
  }
  const number = groups.freeGroup(c.node, name)
  if (number < 0) return c.fail(ERR_NO_NUMBER)
  c.effects.beginGroup()
  if (c.node === 0) setHead(c, KEY, 0n, 0n, 0n)
  setGroup(c, KEY, {number, name, lastId, entriesRead: options.entriesRead})
  c.effects.endGroup()
  c.notify(EVENT_STREAM, 'xgroup-create', KEY)
  c.out.ok()
}

export function setid(c: Context): void {
  const options = optionsOf(c, false)
  const group = options === null ? null : needGroup(c)
  if (options === null || group === null) return
  const lastId = positionOf(c, true)
  if (lastId === null) return
  setGroup(c, KEY, {...group, lastId, entriesRead: options.entriesRead})
  c.notify(EVENT_STREAM, 'xgroup-setid', KEY)
  c.out.ok()
}

export function destroy(c: Context): void {
  const group = findGroup(c)
  if (group === undefined) return
  if (group === null) return c.out.integer(0)
  deleteGroup(c, KEY, group.number)
  c.notify(EVENT_STREAM, 'xgroup-destroy', KEY)
  c.out.integer(1)
}

export function createconsumer(c: Context): void {
  const group = needGroup(c)
  if (group === null) return
  const isThere = c.types.streams.groups.consumer(c.node, group.number, c.copy(4)) !== null
  if (!isThere && consumerArgument(c, KEY, group.number, 4) === null) return
  c.out.integer(isThere ? 0 : 1)
}

export function delconsumer(c: Context): void {
  const group = needGroup(c)
  if (group === null) return
  const consumer = c.types.streams.groups.consumer(c.node, group.number, c.copy(4))
  if (consumer === null) return c.out.integer(0)
  const key = new LockedKey(c, KEY)
  startSteps(c, {isReadOnly: false}, (job) => deleteConsumer(job, key, group.number, consumer.number))
}
