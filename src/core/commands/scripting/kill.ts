/**
 * SCRIPT KILL and FUNCTION KILL. As in Redis they kill only a script that has run for `busy-reply-threshold`, and wait
 * for a younger one to end or to get there. Unlike in Redis they also kill one that has written, and its writes are
 * undone.
 *
 * The standalone port is one server: the master of the selected database is asked first, and the other masters if that
 * one has no such script.
 */
import {NO_NODE} from '../../cluster/map/layout.ts'
import {bucketOfEachMaster} from '../../execution/sizes/census.ts'
import {busyError} from '../../execution/script/running-scripts.ts'
import {OK} from '../../execution/waiting/waits.ts'
import type {Context} from '../../execution/context.ts'
import type {Forwarding} from '../../execution/database/forwarding.ts'
import type {RunningScript} from '../../execution/script/running-scripts.ts'
import type {Answer} from '../../execution/waiting/waits.ts'

type Place = readonly [database: number, bucket: number]

const ERR_NOT_BUSY = 'NOTBUSY No scripts in execution right now.'

export function kill(c: Context): void {
  const {engine, session} = c
  const {forwarding} = engine.databases
  const isFunction = c.command.fullName === 'function|kill'
  if (forwarding !== null && c.database !== null && session.entryNode === '' && !session.inTransaction) {
    const places = oneOfEachMaster(c)
    if (places.length > 0) return killEverywhere(c, forwarding, places, isFunction)
  }
  const {running} = engine.scripting.runner
  const scripts = [...running.all]
  const look = (): Answer | null => killOverdue(scripts, isFunction, running.busyMs === 0)
  const answer = look()
  if (answer !== null) return answer(c.out)
  if (session.inTransaction) return c.fail(ERR_NOT_BUSY)
  c.answerWhen({look}, 'work')
}

/** Returns the reply, or null while it is not known yet. `isAnyAge`: there is no threshold. */
function killOverdue(scripts: readonly RunningScript[], isFunction: boolean, isAnyAge: boolean): Answer | null {
  const live = scripts.filter(({isDone, killedFor}) => !isDone && killedFor === null)
  const overdue = live.filter(({isOverdue}) => isOverdue || isAnyAge)
  const victims = overdue.filter((script) => script.isFunction === isFunction)
  for (const script of victims) script.kill(`ERR Script killed by user with ${isFunction ? 'FUNCTION' : 'SCRIPT'} KILL`)
  if (victims.length > 0) return OK
  if (overdue.length < live.length) return null
  return (out) => out.error(overdue.length > 0 ? busyError(!isFunction) : ERR_NOT_BUSY)
}

/** A database and one of its buckets for each master. The master of the selected database comes first. */
function oneOfEachMaster({engine, session}: Context): Place[] {
  const {databases, cluster} = engine
  const places = [session.database, ...databases.indexes].flatMap((index): Place[] => {
    const {isSpread, bucket} = databases.of(index)
    return (isSpread ? bucketOfEachMaster(engine) : [bucket]).map((one) => [index, one])
  })
  const byMaster = new Map(places.map((place) => [cluster?.map.master[place[1]] ?? NO_NODE, place]))
  byMaster.delete(NO_NODE)
  return [...byMaster.values()]
}

function killEverywhere(c: Context, forwarding: Forwarding, places: Place[], isFunction: boolean): void {
  const {session} = c
  const answer = c.defer()
  const askNext = (best: Buffer): void => {
    if (session.isGone) return
    const place = places.shift()
    if (place === undefined || best.toString('latin1', 0, 1) === '+') return answer((out) => out.raw(best))
    const take = (reply: Buffer): void => askNext(reply.toString('latin1').startsWith('-NOTBUSY') ? best : reply)
    forwarding.ask(place[0], [isFunction ? 'FUNCTION' : 'SCRIPT', 'KILL'], take, place[1])
  }
  askNext(Buffer.from(`-${ERR_NOT_BUSY}\r\n`))
}
