/**
 * Records how long a chunk of a client's input took, for the slow log, the command's histogram and the latency events.
 * That costs a few additions per chunk, not per command. In sums, a pipeline's time counts for its last command. The
 * histogram's sample is the average time per command.
 *
 * The sizes of requests and replies, for COMMANDLOG, are those of single commands.
 */
import {NO_DATABASE} from '../../core/execution/command/database-indexes.ts'
import {untagged} from '../../core/execution/command/tagging.ts'
import {requestBytes} from '../../core/execution/stats/bucket-stats.ts'
import {LatencyHistogram} from '../../core/execution/command/latency-histogram.ts'
import {withoutSecrets, asSent} from '../../core/execution/stats/monitor.ts'
import {shownArguments} from '../../core/execution/stats/slowlog.ts'
import type {Engine} from '../../core/engine.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {BlockedRequest} from '../../core/execution/waiting/blocking.ts'
import type {Request} from '../../resp/request.ts'

/** Upper bound for the RESP framing bytes before a request's command name and after its last argument. */
const FRAME_BYTES_MAX = 32

/**
 * `count` is the number of commands executed, at least one. `last` is the last request, or null if the chunk only
 * completed an earlier request that was waiting.
 */
export function meterChunk(
  engine: Engine,
  session: Session,
  last: Request | null,
  count: number,
  tookUs: number,
): void {
  const {now, lastCommand} = engine
  const {slowlog, latency} = engine.stats
  lastCommand.usec += tookUs
  if (latency.isTracking) (lastCommand.latency ??= new LatencyHistogram()).add(tookUs / count)
  // A command that blocks goes to the slow log only when it is answered, so keep its time until then.
  if (count === 1 && engine.blocking.has(session)) session.blockedUs = tookUs
  else if (slowlog.takes(tookUs) && !isOwnPoll(lastCommand.fullName))
    slowlog.add(
      session,
      now,
      tookUs,
      last && isCommand(last) ? shown(engine, last) : [Buffer.from(session.lastCommand)],
    )
  if (latency.thresholdMs > 0 && tookUs >= latency.thresholdMs * 1000) {
    const isFast = count === 1 && lastCommand.spec.flags.includes('fast')
    latency.note(isFast ? 'fast-command' : 'command', now, tookUs / 1000)
  }
}

/**
 * The data kept to log a request that is answered later: the blocked request itself, or else a copy of its arguments.
 */
export type LateRequest = BlockedRequest | Buffer[]

/** Adds an executed request to COMMANDLOG if it or its reply is large. Hot path: most calls only compare sizes. */
export function meterSizes(engine: Engine, session: Session, request: Request, replyBytes: number): void {
  const {argc, off, len} = request
  if (!isCommand(request)) return
  if (engine.stats.largeRequests.takes(off[argc - 1]! + len[argc - 1]! - off[0]! + FRAME_BYTES_MAX))
    meterRequest(engine, session, request)
  if (engine.stats.largeReplies.takes(replyBytes) && replyBytes > 0)
    engine.stats.largeReplies.add(session, engine.now, replyBytes, shown(engine, request))
}

function meterRequest(engine: Engine, session: Session, request: Request): void {
  const bytes = requestBytes(request)
  // Skip the commands that a forwarded transaction queues: the entry node has already logged them.
  if (engine.stats.largeRequests.takes(bytes) && !(session.inTransaction && session.entryNode !== ''))
    engine.stats.largeRequests.add(session, engine.now, bytes, shown(engine, request))
}

export function lateRequest(engine: Engine, session: Session, request: Request): LateRequest {
  return engine.blocking.of(session) ?? shown(engine, request)
}

export function meterLateReply(engine: Engine, session: Session, late: LateRequest, bytes: number): void {
  const {now} = engine
  const {slowlog, largeReplies} = engine.stats
  const {blockedUs} = session
  session.blockedUs = 0
  const isSlow = !Array.isArray(late) && slowlog.takes(blockedUs)
  const isLarge = largeReplies.takes(bytes) && bytes > 0
  if (!isSlow && !isLarge) return
  const args = Array.isArray(late)
    ? late
    : shownArguments(session.database === NO_DATABASE ? late.request : untagged(late))
  if (isSlow) slowlog.add(session, now, blockedUs, args)
  if (isLarge) largeReplies.add(session, now, bytes, args)
}

/** True for the commands with which kv's tools read the cluster's state. Logging them would fill the slow log. */
function isOwnPoll(command: string): boolean {
  return /^(cluster\|(state|events|settings)|dbcount|dbsizes|kvlayout)$/.test(command)
}

/** A request with an empty command name is a tunnel's control request, not a command. */
function isCommand({argc, len}: Request): boolean {
  return argc > 0 && len[0] !== 0
}

function shown({table}: Engine, request: Request): Buffer[] {
  return shownArguments(withoutSecrets(asSent(table, request)))
}
