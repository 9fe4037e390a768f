/**
 * KVLAYOUT (protocol/layout.ts), which both ports answer. It needs a login but no permission: a user who may only GET
 * must find the same keys with `kv exec` as any other user. So the reply names no key.
 */
import {NO_TAG} from '../../../base/database-tag.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {commandNamed} from '../../execution/acl/selector-rules.ts'
import {userOf} from '../../execution/admission/guard.ts'
import {portFor} from '../../execution/admission/redirects.ts'
import {servedKeys} from '../../execution/sizes/served-keys.ts'
import {viewOf} from '../../execution/topology/view.ts'
import type {Layout, LayoutShare} from '../../../protocol/layout.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {Database} from '../../execution/database/databases.ts'

function layout(c: Context): void {
  const {engine, session} = c
  if (!session.isAuthenticated) return c.fail('NOAUTH Authentication required.')
  const {map, members, masters} = viewOf(engine)
  const reply: Layout = {
    clusterId: map.clusterId,
    self: engine.nodeId,
    level: map.level,
    databaseTags: engine.databases.tags,
    spread: engine.databases.spread,
    members: members.map((member) => {
      const {id, host, standalonePort, isDown, isVoterOnly, index} = member
      return {id, host, port: portFor(session, member), standalonePort, isDown, isVoterOnly, masters: masters[index]!}
    }),
    share: shareOf(c),
  }
  c.out.bulkString(JSON.stringify(reply))
}

function shareOf({engine, session}: Context): LayoutShare {
  const {databases, keyspace, roles, search} = engine
  const {selectors} = userOf(engine, session)
  const mayCount = selectors.some((one) => one.allowsCommand(commandNamed(engine.table, 'dbsize')!))
  const mayUseClusterPort = selectors.some((one) => one.rules.databases === null)
  const shown = (count: number): number => (mayCount && mayUseClusterPort ? count : Math.min(count, 1))
  const keysOf = ({isSpread, bucket, tag}: Database): number =>
    !isSpread && roles.isServing(bucket) ? keyspace.tags.keys[tag]! : 0
  const tagged = databases.indexes.reduce((sum, index) => sum + keysOf(databases.of(index)), 0)
  const hasIndex = search.indexes.all.some(({keys}) => keys.owner === NO_TAG || keys.owner === SPREAD_TAG)
  return {
    databases: databases.count,
    zeroKeys: shown(keysOf(databases.of(0))),
    untaggedKeys: mayUseClusterPort ? shown(servedKeys(engine) - tagged) : 0,
    hasUntaggedIndex: mayUseClusterPort && hasIndex,
  }
}

export const LAYOUT_COMMAND: CommandSpec = {
  name: 'kvlayout',
  arity: 1,
  flags: ['noscript', 'loading', 'stale', 'no_auth', 'no_multi', 'skip_monitor', 'skip_slowlog', 'allow_busy'],
  group: 'connection',
  since: '7.2.4',
  complexity: 'O(N) where N is the number of nodes and databases',
  summary: "Lists the nodes' ports and the kinds of databases, for kv exec and the console.",
  run: layout,
}
