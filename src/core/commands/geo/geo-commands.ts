/** Positions on the earth as members of sorted sets: GEOADD GEOPOS GEOHASH GEODIST. Searches are in search.ts. */
import {ERR_SYNTAX} from '../../execution/context.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {areNamesTooLong, findMember, openSet, openSetToRead, setMemberScore} from '../sorted-set/access.ts'
import {GEO_SPECS} from './geo-specs.ts'
import {readPosition, readUnit, replyDistance, replyPosition} from './geo-text.ts'
import {geohashText, positionOf, scoreOf} from './geohash.ts'
import {search} from './search.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import {distance} from '../../../base/geo/distance.ts'
import type {Position} from '../../../base/geo/distance.ts'

function geoadd(c: Context): void {
  let [mayAdd, mayMove, countsMoved] = [true, true, false]
  let first = 2
  for (; first < c.argc; first++) {
    if (c.is(first, 'NX')) mayMove = false
    else if (c.is(first, 'XX')) mayAdd = false
    else if (c.is(first, 'CH')) countsMoved = true
    else break
  }
  if (first === c.argc || (c.argc - first) % 3 !== 0 || (!mayAdd && !mayMove)) return c.fail(ERR_SYNTAX)
  const scores: number[] = []
  for (let i = first; i < c.argc; i += 3) {
    const position = readPosition(c, i)
    if (position === null) return
    scores.push(scoreOf(position))
  }
  if (areNamesTooLong(c, first + 2, 3) || !openSet(c)) return
  let [added, moved] = [0, 0]
  c.effects.beginGroup()
  for (const [n, score] of scores.entries()) {
    const member = first + 3 * n + 2
    const isThere = findMember(c, member)
    if (isThere ? !mayMove || c.types.sortedSets.score === score : !mayAdd) continue
    setMemberScore(c, member, score)
    if (isThere) moved++
    else added++
  }
  c.effects.endGroup()
  if (added + moved > 0) c.notify(EVENT_SORTED_SET, 'zadd')
  c.out.integer(countsMoved ? added + moved : added)
}

/** The position of the member in argument `i`; null if it is missing. */
function findPosition(c: Context, i: number): Position | null {
  return findMember(c, i) ? positionOf(c.types.sortedSets.score) : null
}

function replyEach(c: Context, reply: (position: Position | null) => void): void {
  if (!openSetToRead(c)) return
  c.out.array(c.argc - 2)
  for (let i = 2; i < c.argc; i++) reply(findPosition(c, i))
}

function geodist(c: Context): void {
  if (c.argc > 5) return c.fail(ERR_SYNTAX)
  const unit = c.argc === 5 ? readUnit(c, 4) : 1
  if (unit === null || !openSetToRead(c)) return
  const from = findPosition(c, 2)
  const to = findPosition(c, 3)
  if (from === null || to === null) c.out.null()
  else replyDistance(c.out, distance(from, to) / unit)
}

export const GEO_COMMANDS: readonly CommandSpec[] = withHandlers(GEO_SPECS, {
  geoadd,
  geodist,
  geopos: (c) => replyEach(c, (position) => (position ? replyPosition(c.out, position) : c.out.nullArray())),
  geohash: (c) => replyEach(c, (position) => (position ? c.out.bulkString(geohashText(position)) : c.out.null())),
  geosearch: (c) => search(c, {lead: 'options', destination: 'none'}),
  geosearchstore: (c) => search(c, {lead: 'options', destination: 'first'}),
  georadius: (c) => search(c, {lead: 'position', destination: 'option'}),
  georadius_ro: (c) => search(c, {lead: 'position', destination: 'none'}),
  georadiusbymember: (c) => search(c, {lead: 'member', destination: 'option'}),
  georadiusbymember_ro: (c) => search(c, {lead: 'member', destination: 'none'}),
})
