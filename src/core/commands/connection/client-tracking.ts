/** CLIENT TRACKING and related subcommands. Client-side caching itself is in core/execution/tracking/. */
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {trackingProblem} from '../../execution/session/tracking-state.ts'
import {RemoteTarget, REPORT_CLOSED, type Invalidations} from '../../execution/tracking/remote-target.ts'
import {askPeers, mayWait, procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import {localClient, nodesOfClient} from './find-client.ts'
import {redirectOf} from '../../execution/admission/client-info.ts'
import type {Context} from '../../execution/context.ts'
import type {Session} from '../../execution/session/session.ts'
import type {TrackingOptions} from '../../execution/session/tracking-state.ts'

const NO_CLIENT = 'ERR The client ID you want redirect to does not exist'

const EXISTS = procedure('client-exists', (c, id: number) => targetOfPeer(c, id) !== null)
const INVALIDATE = procedure('invalidate', (c, {id, messages}: Invalidations) => {
  const target = targetOfPeer(c, id)
  if (target === null) return false
  for (const keys of messages) c.engine.tracking.deliver(target, keys === null ? null : Buffer.from(keys, 'latin1'))
  return true
})

export const TRACKING_PROCEDURES = [EXISTS, INVALIDATE, REPORT_CLOSED]

/** Finds the client to which a client of another node redirects, and marks it so that its close is reported. */
function targetOfPeer(c: Context, id: number): Session | null {
  const target = localClient(c, id)
  if (target !== null) target.isRedirectTarget = true
  return target
}

export function tracking(c: Context): void {
  const {session, engine} = c
  const options = readOptions(c)
  if (options === null) return
  if (c.is(2, 'OFF')) {
    engine.tracking.stop(session)
    return c.out.ok()
  }
  if (!c.is(2, 'ON')) return c.fail(ERR_SYNTAX)
  const problem = trackingProblem(session.tracking, options)
  if (problem !== null) return c.fail(problem)
  // A transaction cannot ask another node. If the target is not there, the first invalidation breaks the redirection.
  const {redirect} = options
  const nodes = redirect instanceof RemoteTarget && mayWait(c) ? nodesOfClient(c, redirect.id) : []
  askPeers(c, nodes, EXISTS, redirect?.id ?? 0, (results) => {
    if (nodes.length > 0 && !results.includes(true)) return (out) => out.error(NO_CLIENT)
    if (!session.isGone) engine.tracking.start(session, options)
    engine.databases.forwarding?.changed(session)
    return (out) => out.ok()
  })
}

/** The options behind ON or OFF; null if an error was written. */
function readOptions(c: Context): TrackingOptions<Session> | null {
  let redirect: Session | null = null
  const words = new Set<string>()
  const prefixes: string[] = []
  for (let i = 3; i < c.argc; i++) {
    const word = c.text(i).toUpperCase()
    if (word === 'REDIRECT' && i + 1 < c.argc) {
      if (redirect) return refuse(c, 'ERR A client can only redirect to a single other client')
      const id = c.integer(++i)
      if (Number.isNaN(id)) return refuse(c, ERR_NOT_INTEGER)
      redirect = findSession(c, id)
      if (!redirect) return refuse(c, NO_CLIENT)
    } else if (word === 'PREFIX' && i + 1 < c.argc) prefixes.push(c.latin1(++i))
    else if (['BCAST', 'OPTIN', 'OPTOUT', 'NOLOOP'].includes(word)) words.add(word)
    else return refuse(c, ERR_SYNTAX)
  }
  return {
    redirect,
    prefixes,
    isBroadcast: words.has('BCAST'),
    isOptIn: words.has('OPTIN'),
    isOptOut: words.has('OPTOUT'),
    isNoLoop: words.has('NOLOOP'),
  }
}

function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}

function findSession(c: Context, id: number): Session | null {
  const nodes = nodesOfClient(c, id)
  if (nodes.length === 0) return localClient(c, id)
  const {session: source, engine} = c
  const broken = (): void => engine.tracking.tellBroken(source, id)
  return new RemoteTarget(id, {calls: engine.calls, nodes, procedure: INVALIDATE, source, broken})
}

export function caching(c: Context): void {
  const state = c.session.tracking
  if (state === null) {
    return c.fail(
      'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
    )
  }
  const isYes = c.is(2, 'YES')
  if (!isYes && !c.is(2, 'NO')) return c.fail(ERR_SYNTAX)
  if (!(isYes ? state.options.isOptIn : state.options.isOptOut)) {
    const [word, mode] = isYes ? ['YES', 'OPTIN'] : ['NO', 'OPTOUT']
    return c.fail(`ERR CLIENT CACHING ${word} is only valid when tracking is enabled in ${mode} mode.`)
  }
  state.isExcepted = true
  c.out.ok()
}

export function trackinginfo(c: Context): void {
  const state = c.session.tracking
  const flags = flagsOf(c.session)
  const prefixes = state?.prefixes ?? []
  c.out.map(3)
  c.out.bulkString('flags')
  c.out.set(flags.length)
  for (const flag of flags) c.out.bulkString(flag)
  c.out.bulkString('redirect')
  c.out.integer(redirectOf(c.session))
  c.out.bulkString('prefixes')
  c.out.array(prefixes.length)
  for (const prefix of prefixes) c.out.bulkBuffer(Buffer.from(prefix, 'latin1'))
}

function flagsOf({tracking: state}: Session): readonly string[] {
  if (state === null) return ['off']
  const {isBroadcast, isOptIn, isOptOut, isNoLoop} = state.options
  const {isExcepted, isBroken} = state
  const flags: readonly (readonly [string, boolean])[] = [
    ['on', true],
    ['bcast', isBroadcast],
    ['optin', isOptIn],
    ['caching-yes', isOptIn && isExcepted],
    ['optout', isOptOut],
    ['caching-no', isOptOut && isExcepted],
    ['noloop', isNoLoop],
    ['broken_redirect', isBroken],
  ]
  return flags.filter(([, isSet]) => isSet).map(([flag]) => flag)
}
