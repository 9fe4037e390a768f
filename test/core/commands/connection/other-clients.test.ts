/** CLIENT KILL by age, and the channels that new users begin with. */
import {expect, test} from 'vitest'
import {Stage} from '../../server-support.ts'

test('CLIENT KILL MAXAGE closes the connections that are at least so old', () => {
  const stage = new Stage()
  const [caller, old] = [stage.connect(), stage.connect()]
  stage.pass(1)
  const young = stage.connect()
  stage.pass(1999)
  expect(caller.call('CLIENT', 'KILL', 'MAXAGE', '2', 'TYPE', 'pubsub')).toBe(0)
  expect(caller.call('CLIENT', 'KILL', 'MAXAGE', '2')).toBe(1)
  expect([caller, old, young].map(({isClosed}) => isClosed)).toEqual([false, true, false])
})

test('acl-pubsub-default applies to new users, new selectors and reset, and to nothing that exists', () => {
  const client = new Stage().connect()
  const rulesOf = (name: string, ...rules: string[]): string | undefined => {
    client.call('ACL', 'SETUSER', name, ...rules)
    return (client.call('ACL', 'LIST') as string[]).find((line) => line.startsWith(`user ${name} `))
  }
  rulesOf('before', '(+get)')
  client.call('CONFIG', 'SET', 'acl-pubsub-default', 'allchannels')
  expect(rulesOf('after')).toContain('&*')
  expect(rulesOf('before', 'on')).not.toContain('&*')
  expect(rulesOf('before', '(+set)')).toContain('(resetchannels -@all +get) (&* -@all +set)')
  expect(rulesOf('before', 'reset')).toContain('&*')
})
