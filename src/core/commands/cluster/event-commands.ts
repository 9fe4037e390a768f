/**
 * CLUSTER EVENTS reads the history, and CLUSTER REPORT adds to it. Both are internal: `kv events`, `kv backup` and
 * related commands send them.
 */
import {CLIENT_EVENT_KINDS, type HistoryPage} from '../../../base/monitoring/cluster-event.ts'
import {viewOf} from '../../execution/topology/view.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {clientText} from '../../cluster/events/wording.ts'
import type {Context} from '../../execution/context.ts'

const REPORT_BYTES_MAX = 4096

/** CLUSTER EVENTS [after-id] */
export function events(c: Context): void {
  if (c.argc > 3) return c.fail(ERR_SYNTAX)
  const after = c.argc === 3 ? c.integer(2) : 0
  if (Number.isNaN(after)) return c.fail(ERR_NOT_INTEGER)
  const {clusterId, history} = viewOf(c.engine).map
  const page: HistoryPage = {
    clusterId,
    isKept: true,
    isCurrent: c.engine.cluster?.isInTouch ?? true,
    events: history.after(after),
  }
  c.out.bulkBuffer(Buffer.from(JSON.stringify(page)))
}

/** CLUSTER REPORT kind text [duration-ms]. The reply does not wait until the cluster has agreed on the event. */
export function report(c: Context): void {
  if (c.argc > 5) return c.fail(ERR_SYNTAX)
  const kind = CLIENT_EVENT_KINDS.find((word) => c.is(2, word.toUpperCase()))
  if (kind === undefined) return c.fail(`ERR a client may report only these kinds: ${CLIENT_EVENT_KINDS.join(', ')}`)
  if (c.request.len[3]! > REPORT_BYTES_MAX) return c.fail(`ERR the text is longer than ${REPORT_BYTES_MAX} bytes`)
  const durationMs = c.argc === 5 ? c.integer(4) : undefined
  if (durationMs !== undefined && !(durationMs >= 0)) return c.fail(ERR_NOT_INTEGER)
  const {events} = c.engine
  events.report({kind, text: c.text(3), by: clientText(c.session), ...(durationMs !== undefined && {durationMs})})
  events.propose()
  c.out.ok()
}
