/**
 * The SENTINEL command, of the sentinel port and of the standalone port (picture.ts). It is not in the engine's command
 * table, which the cluster port shares. A node without a majority reports that in whichever way makes each client
 * library try the next sentinel.
 */
import {matchesGlob} from '../../../base/glob.ts'
import {lackOf, userOf} from '../../execution/admission/guard.ts'
import {Command} from '../../execution/command/command.ts'
import {failover} from './failover.ts'
import {ownId, pictureOf} from './picture.ts'
import {writeAddress, writeMaster, writeReplicas, writeSentinels} from './replies.ts'
import {NO_DATABASE} from '../../execution/command/database-indexes.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {Handler} from '../../execution/handlers.ts'
import type {Picture} from './replies.ts'

const CUT_OFF = 'this node has no contact with a majority of its cluster: ask another, and see kv cluster check'
const ERR_NO_AUTH =
  "NOAUTH Authentication required. Give the client the master's password for sentinels too, or start the nodes with --sentinel-port or --sentinel-open"

/** The standalone port accepts any name. */
function isKnownName(c: Context): boolean {
  const {sentinel} = c.engine
  if (c.session.isOfSentinelPort) return sentinel.names.includes(c.text(2))
  sentinel.noteName(c.text(2))
  return true
}

/** For a subcommand whose argument is a master name. */
function named(answer: (c: Context, picture: Picture) => void): Handler {
  return (c) => (isKnownName(c) ? answer(c, pictureOf(c)) : c.fail('ERR No such master with that name'))
}

/** Predis takes a null for a wrong name, and asks the next sentinel only after IDONTKNOW. */
function masterAddress(c: Context): void {
  if (!isKnownName(c)) return c.out.nullArray()
  const {master, isUp} = pictureOf(c)
  if (isUp) writeAddress(c, master)
  else if (c.session.isOfSentinelPort) c.fail(`IDONTKNOW ${CUT_OFF}`)
  else c.out.nullArray()
}

/** node-redis tries the next sentinel after an error, but not after the `s_down` flag. */
function master(c: Context, picture: Picture): void {
  if (picture.isUp) writeMaster(c, c.text(2), picture)
  else c.fail(`MASTERDOWN ${CUT_OFF}`)
}

/** redis-py tries the next sentinel after the `s_down` flag, but not after an error. */
function masters(c: Context): void {
  if (wouldMistakePort(c)) {
    const {name} = userOf(c.engine, c.session)
    return c.fail(`NOPERM User ${name} has no permissions to run the 'sentinel|masters' command`)
  }
  const {names} = c.engine.sentinel
  const picture = pictureOf(c)
  c.out.array(names.length)
  for (const name of names) writeMaster(c, name, picture)
}

/**
 * StackExchange.Redis takes any server that answers SENTINEL MASTERS for a sentinel, until INFO corrects it. So a user
 * who may not run INFO gets no answer on the standalone port, unless the client has said that it is another library.
 */
function wouldMistakePort({engine, session, request}: Context): boolean {
  const {isOfSentinelPort, isAuthenticated, libraryName, database} = session
  if (isOfSentinelPort || !isAuthenticated || (libraryName !== '' && !libraryName.startsWith('SE.Redis'))) return false
  const info = engine.table.byName.get('info')!
  return lackOf(userOf(engine, session), info, request, database, engine.databases.count) !== null
}

function checkQuorum(c: Context, {sentinels}: Picture): void {
  if (!c.engine.sentinel.isServing) return c.fail(`NOQUORUM ${CUT_OFF}`)
  c.out.simple(`OK ${sentinels.length + 1} usable Sentinels. Quorum and failover authorization can be reached`)
}

function startFailover(c: Context, {isUp}: Picture): void {
  if (!c.session.isOfSentinelPort)
    c.fail('ERR SENTINEL FAILOVER works only on --sentinel-port. kv fails over by itself when a node is lost')
  else if (isUp) failover(c)
  else c.fail(`NOQUORUM ${CUT_OFF}`)
}

/** Redis forgets replicas and sentinels that are gone. kv never lists those. */
function reset(c: Context): void {
  const pattern = c.copy(2)
  c.out.integer(c.engine.sentinel.names.filter((name) => matchesGlob(pattern, Buffer.from(name))).length)
}

function help({out}: Context): void {
  out.array(1 + 2 * ANSWERED.length)
  out.simple('SENTINEL <subcommand> [<master-name>]. Subcommands are:')
  for (const {name, arity, summary} of ANSWERED) {
    out.simple(`${name.toUpperCase()}${arity === 3 ? ' <master-name>' : ''}`)
    out.simple(`    ${summary}`)
  }
}

function spec(name: string, arity: number, summary: string, answer: Handler): CommandSpec {
  const run: Handler = (c) => {
    const {isAuthenticated, isOfSentinelPort} = c.session
    if (isAuthenticated || (c.engine.sentinel.settings.isOpen && !isOfSentinelPort)) answer(c)
    else c.fail(isOfSentinelPort ? 'NOAUTH Authentication required.' : ERR_NO_AUTH)
  }
  return {name, arity, summary, run, flags: ['no_auth', 'no_multi', 'admin'], group: 'server', since: '2.8.4'}
}

function refused(names: readonly string[], why: string): CommandSpec[] {
  return names.map((name) =>
    spec(name, -2, 'Refused.', (c) => c.fail(`ERR SENTINEL ${name.toUpperCase()} is not supported: ${why}`)),
  )
}

const ANSWERED: readonly CommandSpec[] = [
  spec('get-master-addr-by-name', 3, 'Returns the host and port of the master.', masterAddress),
  spec('master', 3, 'Describes the master.', named(master)),
  spec('masters', 2, 'Describes the master under the name mymaster and those of --sentinel-name.', masters),
  spec('replicas', 3, 'Lists the replicas.', named(writeReplicas)),
  spec('slaves', 3, 'The same as REPLICAS.', named(writeReplicas)),
  spec('sentinels', 3, 'Lists the other sentinels.', named(writeSentinels)),
  spec('ckquorum', 3, 'Checks that this node is in contact with a majority.', named(checkQuorum)),
  spec('failover', 3, 'Moves database 0 to another node, which becomes the master.', named(startFailover)),
  spec('reset', 3, 'Counts the master names that match a pattern. There is no stale state to clear.', reset),
  spec('flushconfig', 2, 'Accepted and does nothing: the state is always stored.', (c) => c.out.ok()),
  spec('pending-scripts', 2, 'Returns an empty list: kv runs no notification scripts.', (c) => c.out.array(0)),
  spec('myid', 2, 'Returns the id of this sentinel.', (c) => c.out.bulkString(ownId(c))),
  spec('help', 2, 'Shows the subcommands.', help),
]

export const SENTINEL_SPEC: CommandSpec = {
  ...spec('sentinel', -2, 'Tells clients that are set up for Sentinel where the master is.', help),
  subcommands: [
    ...ANSWERED,
    ...refused(['simulate-failure', 'is-master-down-by-addr'], 'the nodes of kv agree on failures among themselves'),
    ...refused(
      ['monitor', 'remove', 'set', 'config', 'debug', 'info-cache'],
      'kv watches only its own nodes, and needs no settings for that. To see them: kv node list',
    ),
  ],
}

/** The command as the standalone port runs it. */
export const SENTINEL = new Command(SENTINEL_SPEC)

/**
 * Returns SENTINEL if a request on the standalone port names it. Called for names that are not in the command table.
 */
export function findSentinel(c: Context): Command | null {
  const {database, isOfReplicaPort} = c.session
  return database !== NO_DATABASE && !isOfReplicaPort && c.is(0, 'SENTINEL') ? SENTINEL : null
}
