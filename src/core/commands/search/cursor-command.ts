/** FT.CURSOR. It may arrive at any node, which asks the node that the cursor's id names. */
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {Arguments, excerpt} from '../../../search/arguments.ts'
import {userOf} from '../../execution/admission/guard.ts'
import {askPeers, procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import {cursorNotFound, nodeOfCursor, type CursorName} from '../../execution/search/cursors.ts'
import {indexNamed, searchHandler} from './index-access.ts'
import type {Context} from '../../execution/context.ts'
import type {Answer} from '../../execution/waiting/waits.ts'

interface CursorRequest extends CursorName {
  readonly isRead: boolean
  readonly count: number | null
  readonly proto: 2 | 3
}

/** Returns the reply. */
function useCursor({engine}: Context, request: CursorRequest): string {
  const out = new ReplyWriter(256)
  out.proto = request.proto
  if (request.isRead) engine.search.cursors.read(request, request.count, out)
  else engine.search.cursors.delete(request, out)
  return out.buf.toString('latin1', 0, out.pos)
}

export const USE_CURSOR = procedure('use-cursor', useCursor)

export const ftCursor = searchHandler((c, words) => {
  const {engine} = c
  const args = new Arguments(words, 'FT.CURSOR')
  const isRead = args.oneOf(['READ', 'DEL']) === 'READ'
  const name = args.text()
  indexNamed(c, name, `${excerpt(name)}: no such index`)
  const id = args.integer()
  const request = {
    id,
    user: userOf(engine, c.session).name,
    isRead,
    count: args.take('COUNT') ? args.integer(1) : null,
    proto: c.out.proto,
  }
  if (!args.isDone) throw args.unknown()
  const answerOf =
    ([reply]: readonly string[]): Answer =>
    (out) =>
      reply === undefined ? out.error(cursorNotFound(id)) : out.raw(Buffer.from(reply, 'latin1'))
  const peers = engine.calls.peers.filter(({index}) => index === nodeOfCursor(id))
  if (peers.length === 0) answerOf([useCursor(c, request)])(c.out)
  else askPeers(c, peers, USE_CURSOR, request, answerOf)
})
