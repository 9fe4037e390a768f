/** SUBSCRIBE, PUBLISH, PUBSUB and related commands. pubsub.ts does the work. */
import {PUBLISH_BYTES_MAX} from '../../../constants.ts'
import {matchesGlob} from '../../../base/glob.ts'
import {CHANNEL, PATTERN, SHARD} from '../../execution/session/subscriptions.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {subcommandSyntax} from '../../execution/admission/unknown.ts'
import {helpReply} from '../shared/help.ts'
import {withHandlers, withSubcommands} from '../../execution/handlers.ts'
import {PUBSUB_SPEC, PUBSUB_SPECS} from './pubsub-specs.ts'
import {TO_CLUSTER_SHARD, TO_STANDALONE_SHARD} from '../../execution/pubsub/message.ts'
import type {Roster} from '../../execution/pubsub/roster.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {Kind} from '../../execution/session/subscriptions.ts'

const ERR_MESSAGE_TOO_LONG = `ERR a channel and its message together may have ${PUBLISH_BYTES_MAX} bytes: store the value under a key and publish the key's name`

function subscribe(c: Context, kind: Kind): void {
  for (let i = 1; i < c.argc; i++) if (isKeyTooLong(c, i)) return
  c.isConfirmed = true
  // A replay must not bring messages from before the subscription.
  if (c.session.proxyToken !== null && !c.session.inTransaction) c.out.raw(c.engine.pubsub.proxied.cursorNotice)
  for (let i = 1; i < c.argc; i++) c.engine.pubsub.subscribe(c.session, kind, c.latin1(i), c.out)
  sendProof(c)
}

function sendProof({engine, session, out}: Context): void {
  if (session.proxyToken !== null && !session.inTransaction) out.raw(engine.pubsub.proxied.proofNotice(session))
}

/**
 * EXEC promises one reply per command. Redis makes an exception for SUBSCRIBE and PSUBSCRIBE, but not for SSUBSCRIBE.
 */
function ssubscribe(c: Context): void {
  if (c.session.inTransaction) return c.fail("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client")
  subscribe(c, SHARD)
}

function unsubscribe(c: Context, kind: Kind): void {
  const {pubsub} = c.engine
  c.isConfirmed = true
  if (c.argc === 1) pubsub.unsubscribeAll(c.session, kind, c.out)
  for (let i = 1; i < c.argc; i++) pubsub.unsubscribe(c.session, kind, c.latin1(i), c.out)
  sendProof(c)
}

/** `send` is given channel and message, and returns how many received it. */
function publish(c: Context, send: (channel: Buffer, message: Buffer) => number): void {
  const {buf, off, len} = c.request
  if (len[1]! + len[2]! > PUBLISH_BYTES_MAX) return c.fail(ERR_MESSAGE_TOO_LONG)
  const channel = buf.subarray(off[1], off[1]! + len[1]!)
  c.out.integer(send(channel, buf.subarray(off[2], off[2]! + len[2]!)))
}

/** The subscribers of other nodes, if they count for this client. */
function others({database, engine}: Context): Roster | undefined {
  return database === null ? undefined : engine.relay?.roster
}

function sendPlain(c: Context, channel: Buffer, message: Buffer): number {
  const roster = others(c)
  const here = c.engine.pubsub.publish(channel, message)
  return roster ? here + roster.count(CHANNEL, c.latin1(1)) + roster.countMatching(channel) : here
}

function sendSharded(c: Context, channel: Buffer, message: Buffer): number {
  const {pubsub} = c.engine
  if (c.database === null) return pubsub.publish(channel, message, TO_CLUSTER_SHARD)
  return pubsub.publish(channel, message, TO_STANDALONE_SHARD) + (others(c)?.count(SHARD, c.latin1(1)) ?? 0)
}

function namesOf(c: Context, kind: Kind): string[] {
  const here = [...c.engine.pubsub.registry(kind, c.session).names()]
  const roster = others(c)
  return roster ? [...new Set([...here, ...roster.names(kind)])] : here
}

/** The names that match the pattern in argument 2, if there is one. */
function listNames(c: Context, kind: Kind): void {
  if (c.argc > 3) return c.fail(subcommandSyntax(c))
  const pattern = c.argc === 3 ? c.copy(2) : null
  const names = namesOf(c, kind).map((name) => Buffer.from(name, 'latin1'))
  const matching = pattern === null ? names : names.filter((name) => matchesGlob(pattern, name))
  c.out.array(matching.length)
  for (const name of matching) c.out.bulkBuffer(name)
}

function countListeners(c: Context, kind: Kind): void {
  const registry = c.engine.pubsub.registry(kind, c.session)
  const {buf, off, len} = c.request
  c.out.array((c.argc - 2) * 2)
  for (let i = 2; i < c.argc; i++) {
    c.out.bulk(buf, off[i]!, len[i]!)
    c.out.integer((registry.of(c.latin1(i))?.size ?? 0) + (others(c)?.count(kind, c.latin1(i)) ?? 0))
  }
}

export const PUBSUB_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(PUBSUB_SPECS, {
    subscribe: (c) => subscribe(c, CHANNEL),
    psubscribe: (c) => subscribe(c, PATTERN),
    ssubscribe,
    unsubscribe: (c) => unsubscribe(c, CHANNEL),
    punsubscribe: (c) => unsubscribe(c, PATTERN),
    sunsubscribe: (c) => unsubscribe(c, SHARD),
    publish: (c) => publish(c, (channel, message) => sendPlain(c, channel, message)),
    spublish: (c) => publish(c, (channel, message) => sendSharded(c, channel, message)),
  }),
  withSubcommands(PUBSUB_SPEC, {
    channels: (c) => listNames(c, CHANNEL),
    numsub: (c) => countListeners(c, CHANNEL),
    numpat: (c) => c.out.integer(others(c)?.countNames(PATTERN) ?? c.engine.pubsub.patterns.size),
    shardchannels: (c) => listNames(c, SHARD),
    shardnumsub: (c) => countListeners(c, SHARD),
    help: (c) => helpReply(c, PUBSUB_SPEC),
  }),
]
