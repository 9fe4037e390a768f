/** The login that a stopping node hands over works once, briefly, and only for its own user. */
import {expect, test} from 'vitest'
import {LOGIN_TICKS} from '../../../../src/core/execution/session/handed-logins.ts'
import {Stage, type Plain} from '../../server-support.ts'

const TOKEN = 'token-of-the-last-connection'

function staged(): {stage: Stage; admin: (line: string) => Plain; attach: (token?: string, user?: string) => Plain[]} {
  const stage = new Stage('pw')
  const operator = stage.connect()
  const admin = (line: string): Plain => operator.call(...line.split(' '))
  for (const line of ['AUTH pw', 'ACL SETUSER ann on >new +@all']) admin(line)
  stage.engine.handedLogins.receive({node: 'stopping', logins: [[TOKEN, 'ann']]})
  const attach = (token = TOKEN, user = 'ann'): Plain[] => {
    const client = stage.connect()
    client.session.database = 0
    return [client.call('KVBATCH', 'ATTACH', 'token-of-this-connection', token, user, 1), client.call('ACL', 'WHOAMI')]
  }
  return {stage, admin, attach}
}

const LOCKED = ['locked', '-NOAUTH Authentication required.']

test('a token logs its user in once', () => {
  const {attach} = staged()
  expect([attach('another'), attach(), attach()]).toEqual([LOCKED, ['resumed', 'ann'], LOCKED])
})

test('a handed login logs no other user in', () => expect(staged().attach(TOKEN, 'default')).toEqual(LOCKED))

test.each(['CLIENT KILL USER ann', 'ACL DELUSER ann;ACL SETUSER ann on +@all'])(
  'a handed login ends with %s',
  (lines) => {
    const {admin, attach} = staged()
    for (const line of lines.split(';')) admin(line)
    expect(attach()).toEqual(LOCKED)
  },
)

test('a handed login expires', () => {
  const {stage, attach} = staged()
  for (let i = 0; i < LOGIN_TICKS + 10; i++) stage.pass(100)
  expect(attach()).toEqual(LOCKED)
})
