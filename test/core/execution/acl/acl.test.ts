/** Users: what no comparison of decisions with redis-server shows (test/compat/differential/acl.test.ts). */
import {describe, expect, test} from 'vitest'
import {passwordHash} from '../../../../src/base/native/password-hash.ts'
import {USERS_BYTES_MAX} from '../../../../src/constants.ts'
import {withoutSecrets} from '../../../../src/core/execution/stats/monitor.ts'
import {splitInline} from '../../../../src/resp/inline.ts'
import {Stage, type Client, type Plain} from '../../server-support.ts'
import {Request} from '../../../../src/resp/request.ts'

function withUser(rules: string, database?: number): {stage: Stage; admin: Client; user: Client} {
  const stage = new Stage()
  const [admin, user] = [stage.connect(), stage.connect()]
  if (database !== undefined) admin.session.database = user.session.database = database
  expect(admin.call('ACL', 'SETUSER', 'u', 'on', '>pw', ...rules.split(' '))).toBe('OK')
  expect(user.call('AUTH', 'u', 'pw')).toBe('OK')
  return {stage, admin, user}
}

const say = (client: Client, line: string): Plain => client.call(...line.split(' '))
const NO_KEY = '-NOPERM No permissions to access a key'
const NO_DATABASE = '-NOPERM No permissions to access database'

describe('logging in', () => {
  test('with each of its passwords, by AUTH and HELLO, and only while it is on', () => {
    const {admin, user} = withUser(`#${passwordHash('second')} +acl|whoami`)
    expect(say(user, 'HELLO 3 AUTH u second')).toContain('cluster')
    expect(say(user, 'ACL WHOAMI')).toBe('u')
    say(admin, 'ACL SETUSER u <pw')
    expect([say(user, 'AUTH u pw'), say(user, 'AUTH nobody pw')]).toEqual(
      Array(2).fill(expect.stringMatching(/^-WRONGPASS/)),
    )
    say(admin, 'ACL SETUSER u off')
    expect([say(user, 'AUTH u second'), say(user, 'ACL WHOAMI')]).toEqual([expect.stringMatching(/^-WRONGPASS/), 'u'])
    say(user, 'RESET')
    expect(say(user, 'ACL WHOAMI')).toBe('default')
  })

  test("default has the node's password until a rule speaks of passwords", () => {
    const stage = new Stage('old')
    const client = stage.connect()
    for (const line of ['AUTH old', 'ACL SETUSER default -flushall', 'CONFIG SET requirepass new', 'AUTH new'])
      expect(say(client, line), line).toBe('OK')
    expect(JSON.stringify(stage.engine.users.stored)).not.toMatch(/#|nopass/)
    for (const line of ['ACL SETUSER default >third', 'AUTH new', 'AUTH third'])
      expect(say(client, line), line).toBe('OK')
    expect(say(client, 'CONFIG SET requirepass x')).toMatch(/kv user set default/)
  })

  test('nobody is kv-rescue or kv-node by any password, and no user can take those names', () => {
    const {admin, user} = withUser('+@all')
    for (const name of ['kv-rescue', 'kv-node']) {
      expect(user.call('AUTH', name, '')).toMatch(/^-WRONGPASS/)
      expect(say(admin, `ACL SETUSER ${name} on`)).toMatch(/kv's own/)
    }
  })

  test("a client that logged in before the cluster's users were known must log in again", () => {
    const stage = new Stage()
    const [early, listener] = [stage.connect(), stage.connect()]
    listener.send('SUBSCRIBE', 'news')
    stage.engine.users.follow([{name: 'default', rules: ['off']}], 'a cluster')
    expect([say(early, 'GET a'), listener.isClosed]).toEqual(['-NOAUTH Authentication required.', true])
  })
})

describe('a change', () => {
  test('waits for the cluster: a node that reads its log keeps the users that it remembers', () => {
    const stage = new Stage()
    const client = stage.connect()
    client.session.database = 0
    stage.engine.users.follow([{name: 'remembered', rules: ['on']}], null)
    stage.engine.isReading = true
    expect(say(client, 'ACL SETUSER other')).toMatch(/^-CLUSTERDOWN/)
    say(client, 'CONFIG SET notify-keyspace-events KEA')
    expect(say(client, 'ACL USERS')).toEqual(['default', 'remembered'])
  })

  test('is whole or nothing, and never leaves nobody in charge', () => {
    const {admin} = withUser('+get')
    const before = say(admin, 'ACL LIST')
    expect(say(admin, 'ACL SETUSER u +set allkeys ~a')).toMatch(/Try 'resetkeys'/)
    for (const rules of ['off', '-acl', 'resetpass', '-@dangerous'])
      expect(say(admin, `ACL SETUSER default ${rules}`)).toMatch(/no user who can log in and change users.*kv user set/)
    expect(admin.call('ACL', 'SETUSER', 'u', `~${'x'.repeat(USERS_BYTES_MAX)}`)).toMatch(/may take/)
    expect(say(admin, 'ACL LIST')).toEqual(before)
    expect([say(admin, 'ACL SETUSER u +acl'), say(admin, 'ACL SETUSER default -get -acl|setuser')]).toEqual([
      'OK',
      'OK',
    ])
    expect(say(admin, 'ACL DELUSER u')).toMatch(/no user who can/)
  })

  test('closes the connections of a deleted user, and those that listen to what they may not any more', () => {
    const {stage, admin, user} = withUser('+@pubsub &a* &b')
    const other = stage.connect()
    say(other, 'AUTH u pw')
    user.send('PSUBSCRIBE', 'a*')
    other.send('SUBSCRIBE', 'b')
    say(admin, 'ACL SETUSER u resetchannels &?')
    expect([user.isClosed, other.isClosed]).toEqual([true, false])
    expect([say(admin, 'ACL DELUSER u nobody'), other.isClosed, admin.isClosed]).toEqual([1, true, false])
  })

  test('holds for a transaction that is queued, of which nothing runs, and for a client that waits', () => {
    const {stage, admin, user} = withUser('+@all ~*')
    for (const line of ['MULTI', 'SET {a}1 x', 'SET {a}2 x']) say(user, line)
    say(admin, 'ACL SETUSER u resetkeys ~{a}1')
    expect([say(user, 'EXEC'), say(admin, 'DBSIZE')]).toEqual([expect.stringMatching(/^-EXECABORT.*NOPERM/), 0])
    user.send('BLPOP', '{a}1', '0')
    say(admin, 'ACL SETUSER u resetkeys')
    say(admin, 'RPUSH {a}1 job')
    stage.engine.work(1000)
    expect([user.replies(), say(admin, 'LLEN {a}1')]).toEqual([[NO_KEY], 1])
  })

  test('takes the names of commands that only Redis has', () => {
    const {admin} = withUser('+@all -replicaof -cluster|reset -module|load')
    expect(say(admin, 'ACL GETUSER u')).toContain('+@all -replicaof -cluster|reset -module|load')
  })
})

describe('no way round the keys', () => {
  test('by a script', () => {
    const {admin, user} = withUser('+@all -del ~{a}*')
    const call = (words: string): Plain => user.call('EVAL', `return redis.call(${words})`, 1, '{a}1')
    expect(call("'get', 'x{a}'")).toMatch(/^-ERR ACL failure in script: No permissions to access a key/)
    expect(call("'del', KEYS[1]")).toMatch(/no permissions to run the 'del' command/)
    const checks = "return {redis.acl_check_cmd('get', '{a}'), redis.acl_check_cmd('get', 'b') or 0}"
    expect(user.call('EVAL', checks, 0)).toEqual([1, 0])
    expect((say(admin, 'ACL LOG 1') as Plain[][])[0]!.slice(2, 8)).toEqual([
      'reason',
      'command',
      'context',
      'lua',
      'object',
      'del',
    ])
  })

  test('by the patterns of SORT', () => {
    const {user} = withUser('+@all ~{a}list')
    for (const option of ['BY', 'GET'])
      expect(say(user, `SORT {a}list ${option} {a}secret*`)).toMatch(/insufficient ACL/)
  })

  test('by a group that is named as the word before the keys', () => {
    const {user} = withUser('+@all ~{a}mine ~STREAMS')
    expect(say(user, 'XREADGROUP COUNT 1 GROUP streams {a}mine STREAMS {a}secret >')).toBe(NO_KEY)
  })
})

describe('databases', () => {
  test('a user has only its own, however it comes to another', () => {
    const {user} = withUser('+@all ~k* db=1,2', 0)
    expect([say(user, 'GET k'), say(user, 'SELECT 3'), say(user, 'PING')]).toEqual([NO_DATABASE, NO_DATABASE, 'PONG'])
    expect([say(user, 'SELECT 1'), say(user, 'SET k v'), say(user, 'COPY k k2 DB 2')]).toEqual(['OK', 'OK', 1])
    for (const line of ['MOVE k 0', 'COPY k k3 DB 0', 'SWAPDB 1 0', 'FLUSHALL', 'LISTBUCKETS'])
      expect(say(user, line), line).toBe(NO_DATABASE)
    expect(user.call('EVAL', "redis.call('select', 0) return redis.call('get', 'k')", 0)).toMatch(/access database/)
  })

  test('in a transaction each command is judged by the database that it will run in', () => {
    const {user} = withUser('+@transaction +select (db=0 +set ~*) (db=2 +get ~*)', 0)
    const replies = (lines: string): Plain[] => lines.split(', ').map((line) => say(user, line))
    expect(replies('MULTI, SELECT 2, SET k v').at(-1)).toMatch(/no permissions to run the 'set' command/)
    expect(replies('DISCARD, MULTI, SET k v, EXEC').at(-1)).toEqual(['OK'])
    expect(replies('MULTI, SELECT 2, GET k, EXEC')).toEqual(['OK', 'QUEUED', 'QUEUED', ['OK', null]])
  })

  test('and nothing on the cluster port, where tags lead into all', () => {
    const {user} = withUser('+@all ~* db=0,1')
    for (const line of ['GET {3}k', 'KEYS *', 'CLUSTER GETKEYSINSLOT 1 1'])
      expect(say(user, line), line).toBe(NO_DATABASE)
  })
})

test('ACL LOG counts what is alike in one entry, and INFO all', () => {
  const {stage, admin, user} = withUser('+get')
  for (const line of ['GET a', 'SET a 1', 'GET a', 'AUTH u wrong']) say(user, line)
  stage.pass(61_000)
  say(user, 'GET a')
  const entries = (say(admin, 'ACL LOG') as Plain[][]).map((entry) => [1, 3, 7, 9].map((i) => entry[i]).join(' '))
  expect(entries).toEqual(['1 key a u', '1 auth AUTH u', '2 key a u', '1 command set u'])
  expect(say(admin, 'INFO stats')).toMatch(/denied_auth:1\r\n.*denied_cmd:1\r\n.*denied_key:3/)
  expect([say(admin, 'CONFIG SET acllog-max-len 1'), say(admin, 'ACL LOG')]).toMatchObject(['OK', {length: 4}])
  say(user, 'DEL a')
  expect(say(admin, 'ACL LOG')).toEqual([expect.arrayContaining([expect.stringContaining(' cmd=del ')])])
  expect([say(admin, 'ACL LOG RESET'), say(admin, 'ACL LOG')]).toEqual(['OK', []])
})

test("rules for Redis may name any of DEBUG's words", () => {
  const {user} = withUser('+debug|digest +debug|reload')
  expect(say(user, 'DEBUG SLEEP 0')).toMatch(/^-NOPERM/)
})

test('SAVE and LOAD give the same users, and a file with a mistake changes none', () => {
  const {stage, admin} = withUser('%R~* %W~* ~a &c db=3 +@read -get +select|1 (~x +set) >two')
  let text = ''
  expect(say(admin, 'ACL LOAD')).toMatch(/--acl-file/)
  const writes: ((error: Error | null) => void)[] = []
  stage.usersFile = {
    path: 'users.acl',
    read: () => text,
    write: (written, done) => ((text = written), writes.push(done)),
  }
  const before = say(admin, 'ACL LIST')
  for (const [error, reply] of [
    [new Error('it is full'), 'ERR users.acl: it is full'],
    [null, 'OK'],
  ] as const) {
    admin.send('ACL', 'SAVE')
    expect(admin.replies()).toEqual([])
    writes.pop()!(error)
    expect(JSON.stringify(admin.replies())).toContain(reply)
  }
  expect(['ACL DELUSER u', 'ACL SETUSER v', 'ACL LOAD'].map((line) => say(admin, line))).toEqual([1, 'OK', 'OK'])
  expect(say(admin, 'ACL LIST')).toEqual(before)
  for (const [wrong, words] of [
    ['# note\n\nuser a on\nuser a off', "line 4: Duplicate user 'a'"],
    ['usr a', 'line 1 should start with user'],
    ['user a +nope', 'line 1: Error in ACL SETUSER'],
    ['user default off', 'no user who can log in'],
  ]) {
    text = wrong!
    expect(say(admin, 'ACL LOAD')).toContain(words)
  }
  expect(say(admin, 'ACL LIST')).toEqual(before)
})

test('no password is in an error, a list, a log, a monitor or the slow log', () => {
  const {stage, admin, user} = withUser('+@all')
  const monitor = stage.connect()
  monitor.send('MONITOR')
  const lines = [
    'ACL SETUSER u >hunter2',
    'ACL SETUSER u <hunter2x',
    'ACL SETUSER u (>hunter2)',
    'ACL SETUSER u #hunter2',
    'AUTH u hunter2x',
    'HELLO 2 AUTH u hunter2',
  ]
  const said = [...lines, 'ACL LIST', 'ACL GETUSER u', 'ACL LOG'].map((line) =>
    say(line.startsWith('ACL') ? admin : user, line),
  )
  expect(JSON.stringify([said, monitor.replies(), stage.engine.users.stored])).not.toContain('hunter2')
  for (const line of lines) {
    const request = new Request()
    splitInline(Buffer.from(line), 0, line.length, request)
    const {argc, buf, off, len} = withoutSecrets(request)
    for (let i = 0; i < argc; i++) expect(buf.toString('latin1', off[i], off[i]! + len[i]!)).not.toContain('hunter2')
  }
})
