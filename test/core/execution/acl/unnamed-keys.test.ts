/** Commands that return values of keys that the request does not name need permission to read all keys. */
import {expect, test} from 'vitest'
import {Stage, type Client} from '../../server-support.ts'

/** A client of a new user with these rules. `database`: of the standalone port; default the cluster port. */
function loggedIn(rules: readonly string[], database?: number): Client {
  const stage = new Stage()
  stage.connect().call('SET', '{0}secret', 'of database 0')
  expect(stage.connect().call('ACL', 'SETUSER', 'u', 'on', '>p', ...rules)).toBe('OK')
  const client = stage.connect()
  if (database !== undefined) client.session.database = database
  client.call('AUTH', 'u', 'p')
  return client
}

test.each([
  ['db=1', expect.stringContaining('insufficient ACL permissions') as string],
  ['db=0,1', ['of database 0']],
  ['alldbs', ['of database 0']],
])('SORT in database 0, for a user who may read all keys with %s', (databases, wanted) => {
  const client = loggedIn(['db=0', '~pub:*', '+@all', `(${databases} ~* +@all)`], 0)
  client.call('RPUSH', 'pub:l', 'secret')
  expect(client.call('SORT_RO', 'pub:l', 'BY', 'nosort', 'GET', '*')).toEqual(wanted)
  expect(client.call('EVAL', "return redis.call('sort', KEYS[1], 'BY', 'nosort', 'GET', '*')", 1, 'pub:l')).toEqual(
    wanted,
  )
  expect(typeof client.call('SORT', 'pub:l', 'BY', '*', 'ALPHA')).toBe(Array.isArray(wanted) ? 'object' : 'string')
})

test.each(['DATALOG READ 1 0', 'KVBACKUP READ', 'CLUSTER KEYSTATS 0 {}', 'CLUSTER HOTKEYS 1 {}'])(
  '%s is refused for a user who may read only some keys',
  (line) => {
    expect(loggedIn(['~pub:*', '+@all']).call(...line.split(' '))).toMatch(/^-NOPERM .* may not read all keys/)
    expect(loggedIn(['~*', 'db=0', '+@all']).call(...line.split(' '))).toMatch(/^-NOPERM/)
  },
)
