/** Valkey's roles. */
import {expect, test} from 'vitest'
import {readUsers} from '../../../../src/core/execution/acl/users-file.ts'
import {TestEngine, error, type Plain} from '../../support.ts'

function withRole(): {t: TestEngine; run: (line: string) => Plain; asUser: (line: string) => Plain} {
  const t = new TestEngine()
  const client = t.connect()
  const run = (line: string): Plain => t.run(...line.split(' '))
  expect([run('ACL SETROLE reader ~a:* +get'), run('ACL SETUSER ada on >pw role=reader')]).toEqual(['OK', 'OK'])
  expect(client.run('AUTH', 'ada', 'pw')).toBe('OK')
  return {t, run, asUser: (line) => client.run(...line.split(' '))}
}

const DENIED = {error: expect.stringMatching(/^NOPERM/) as unknown}

test('a user has the permissions of its role, and follows their changes', () => {
  const {run, asUser} = withRole()
  expect([asUser('GET a:1'), asUser('GET b:1'), asUser('SET a:1 v')]).toEqual([null, DENIED, DENIED])
  run('ACL SETROLE reader -get +set')
  expect([asUser('GET a:1'), asUser('SET a:1 v')]).toEqual([DENIED, 'OK'])
  run('ACL SETUSER ada resetroles')
  expect([asUser('SET a:1 v'), run('ACL DELROLE reader other'), run('ACL ROLES')]).toEqual([DENIED, 1, []])
})

test('a role is no user, and stays while a user has it', () => {
  const {t, run} = withRole()
  expect([run('ACL USERS'), run('ACL ROLES')]).toEqual([['ada', 'default'], ['reader']])
  expect([t.run('ACL', 'DELUSER', 'role reader'), t.run('ACL', 'GETUSER', 'role reader')]).toEqual([0, null])
  expect((run('ACL GETROLE reader') as Plain[]).slice(-2)).toEqual(['users', ['ada']])
  expect([run('ACL DELROLE reader'), run('ACL SETROLE reader on'), run('ACL SETUSER ada role=none')]).toEqual([
    error("ERR Role 'reader' is assigned to one or more users. Remove it from them first."),
    error("ERR Error in ACL SETROLE modifier 'on': Syntax error"),
    error("ERR Error in ACL SETUSER modifier 'role=none': The specified ACL role does not exist"),
  ])
})

test('ACL LIST gives a users file with the same roles', () => {
  const {t, run} = withRole()
  const lines = run('ACL LIST') as string[]
  const usersIn = (text: string): unknown =>
    readUsers({path: '', read: () => text, write: () => undefined}, t.engine.table)
  expect(lines[0]).toBe('role reader ~a:* resetchannels -@all +get')
  expect(usersIn(lines.slice(0, 2).join('\n'))).toEqual(t.engine.users.stored)
  expect(usersIn(lines[1]!)).toMatch(/role does not exist/)
})

test('an administrator may have its permissions from a role, but cannot lose them', () => {
  const {run, asUser} = withRole()
  expect([run('ACL SETROLE reader +@all'), run('ACL SETUSER default off')]).toEqual(['OK', 'OK'])
  expect(asUser('ACL SETROLE reader -acl')).toEqual({
    error: expect.stringContaining('no user who can log in') as unknown,
  })
})
