/** Commands about the connection: HELLO, AUTH, PING, QUIT, GOODBYE, RESET, SELECT ... CLIENT is in client.ts. */
import {REDIS_COMPAT_VERSION, KV_VERSION} from '../../../constants.ts'
import {passwordHash} from '../../../base/native/password-hash.ts'
import {DEFAULT_USER, NODE_USER} from '../../../base/user-names.ts'
import {noteDenial} from '../../execution/admission/guard.ts'
import {authenticateNode} from '../../execution/admission/node-talk.ts'
import {ownZone} from '../../execution/topology/view.ts'
import {endTransaction} from '../../execution/admission/transaction-queue.ts'
import {REPLY_ON} from '../../execution/session/session.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {CONNECTION_SPECS} from './connection-specs.ts'
import {CLIENT_COMMAND} from './client.ts'
import {modeName, roleName} from '../cluster/cluster-role.ts'
import {isOpenSentinelTalk} from '../../execution/admission/sentinel-access.ts'
import {isClientName} from './connection-name.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {databaseArgument} from '../database/transfer.ts'
import {NO_DATABASE} from '../../execution/command/database-indexes.ts'
import {writeModules} from '../shared/module-list.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import {answersBusy} from '../../execution/cluster-wide/busy-ping.ts'
import type {Context} from '../../execution/context.ts'

const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.'

function ping(c: Context): void {
  if (c.argc > 2) return c.wrongArity()
  if (c.session.subscriptions !== null && c.session.proto === 2) return pingSubscriber(c)
  if (c.session.database !== NO_DATABASE && answersBusy(c)) return
  if (c.argc === 1) return c.out.pong()
  echo(c)
}

/** A RESP2 subscriber gets PONG as an array, in the shape of a message. */
function pingSubscriber(c: Context): void {
  c.out.array(2)
  c.out.bulkString('pong')
  if (c.argc === 1) c.out.bulkString('')
  else echo(c)
}

function echo(c: Context): void {
  const {buf, off, len} = c.request
  c.out.bulk(buf, off[1]!, len[1]!)
}

/** QUIT and GOODBYE reply `+OK`, and then the server closes the connection. */
function quit(c: Context): void {
  c.out.ok()
  c.session.closesAfterReply = true
  c.engine.leave(c.session)
}

function auth(c: Context): void {
  if (c.argc > 3) return c.fail(ERR_SYNTAX)
  const {sentinel, users} = c.engine
  const passwords = c.session.isOfSentinelPort ? sentinel.settings.passwordHash : users.default.rules.passwords
  if (c.argc === 2 && passwords === null) {
    return c.fail(
      'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?',
    )
  }
  if (!authenticate(c, c.argc === 3 ? c.latin1(1) : DEFAULT_USER, c.copy(c.argc - 1))) return c.fail(WRONG_PASSWORD)
  c.out.ok()
}

/** True if the password is right; the session is then that user's. */
function authenticate(c: Context, name: string, given: Buffer): boolean {
  const {session} = c
  const {users} = c.engine
  if (session.isOfSentinelPort) return authenticateAtSentinel(c, name, given)
  // Nodes try this login before they know whether it is needed.
  const isExporter = name === NODE_USER && users.exportPasswords.has(passwordHash(given), c.now)
  if (name === NODE_USER && !isExporter && (authenticateNode(c, given) || users.storedDefault === undefined))
    return session.isNode
  const user = isExporter ? users.exporter : users.authenticate(name, given)
  if (user === null) noteDenial(c, {reason: 'auth', context: 'toplevel', object: 'AUTH', user: name})
  else {
    session.user = user
    session.isAuthenticated = true
    if (c.engine.roles.isPassing && !user.mayDoAll) c.engine.following.passwords.set(name, given)
  }
  return user !== null
}

/** The sentinel port has one user, `default`, and knows none of the cluster's. */
function authenticateAtSentinel(c: Context, name: string, given: Buffer): boolean {
  const wanted = c.engine.sentinel.settings.passwordHash
  const isRight = name === DEFAULT_USER && (wanted === null || wanted === passwordHash(given))
  if (isRight) c.session.isAuthenticated = true
  else noteDenial(c, {reason: 'auth', context: 'toplevel', object: 'AUTH', user: name})
  return isRight
}

function hello(c: Context): void {
  const {session} = c
  let proto: number = session.proto
  let next = 1
  if (c.argc > 1) {
    proto = c.integer(1)
    if (Number.isNaN(proto)) return c.fail('ERR Protocol version is not an integer or out of range')
    if (proto !== 2 && proto !== 3) return c.fail('NOPROTO unsupported protocol version')
    next = 2
  }
  let credentials: readonly [string, Buffer] | null = null
  let name: string | null = null
  for (let i = next; i < c.argc; i++) {
    if (c.is(i, 'AUTH') && i + 2 < c.argc) {
      credentials = [c.latin1(i + 1), c.copy(i + 2)]
      i += 2
    } else if (c.is(i, 'SETNAME') && i + 1 < c.argc) {
      name = c.latin1(++i)
      if (!isClientName(name)) {
        return c.fail('ERR Client names cannot contain spaces, newlines or special characters.')
      }
    } else return c.fail(`ERR Syntax error in HELLO option '${c.latin1(i)}'`)
  }
  if (credentials && !authenticate(c, ...credentials)) return c.fail(WRONG_PASSWORD)
  if (!session.isAuthenticated && !session.isNode && !isOpenSentinelTalk(c)) {
    return c.fail(
      'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time',
    )
  }
  if (name !== null) session.name = name
  session.proto = proto as 2 | 3
  c.out.proto = session.proto
  replyHello(c)
}

function replyHello(c: Context): void {
  const {out, session} = c
  const zone = ownZone(c.engine)
  out.map(7 + (session.isOfSentinelPort ? 0 : 1) + (zone === undefined ? 0 : 1))
  out.bulkString('server')
  out.bulkString('redis')
  out.bulkString('version')
  out.bulkString(REDIS_COMPAT_VERSION)
  out.bulkString('proto')
  out.integer(session.proto)
  out.bulkString('id')
  out.integer(session.clientId)
  out.bulkString('mode')
  out.bulkString(modeName(c))
  if (!session.isOfSentinelPort) {
    out.bulkString('role')
    out.bulkString(roleName(c))
  }
  out.bulkString('modules')
  if (session.isOfSentinelPort) out.array(0)
  else writeModules(out)
  out.bulkString('kv_version')
  out.bulkString(KV_VERSION)
  if (zone === undefined) return
  out.bulkString('availability_zone')
  out.bulkString(zone)
}

function select(c: Context): void {
  if (c.session.database === NO_DATABASE) {
    const index = c.int64(1)
    if (index !== 0n) return c.fail(index === null ? ERR_NOT_INTEGER : 'ERR SELECT is not allowed in cluster mode')
  } else {
    const index = databaseArgument(c, 1)
    if (index < 0) return
    c.session.database = index
  }
  c.out.ok()
}

function reset(c: Context): void {
  const {session} = c
  endTransaction(c)
  if (session.database !== NO_DATABASE) session.database = 0
  c.engine.monitors.delete(session)
  c.engine.pubsub.forget(session)
  c.engine.tracking.stop(session)
  session.isMonitor = false
  session.proto = 2
  session.name = ''
  session.replyMode = REPLY_ON
  session.isReadonly = false
  session.isNoEvict = false
  session.isNoTouch = false
  session.wantsMaintenance = false
  session.user = null
  session.isNode = false
  session.isAuthenticated = c.engine.users.isOpen
  c.out.proto = 2
  c.out.simple('RESET')
}

function setReadonly(c: Context, isReadonly: boolean): void {
  c.session.isReadonly = isReadonly
  c.out.ok()
}

export const CONNECTION_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(CONNECTION_SPECS, {
    ping,
    echo,
    quit,
    goodbye: quit,
    auth,
    hello,
    select,
    reset,
    readonly: (c) => setReadonly(c, true),
    readwrite: (c) => setReadonly(c, false),
    asking: (c) => c.out.ok(),
  }),
  CLIENT_COMMAND,
]
