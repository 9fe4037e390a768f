/** What `connect` and the methods are given by callers without types, or with a URL from a configuration. */
import {afterEach, expect, test, onTestFinished, vi} from 'vitest'
import {connect, type ClientError} from '../../src/client/index.ts'
import {readServers} from '../../src/client/options.ts'
import {startKv} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {client, closeAll, closeLater, dataOf, failure, FOO, pair} from './library.ts'
import {callOnce} from '../support/raw-connection.ts'

afterEach(closeAll)

const said = ({message, hint}: ClientError): string => `${message} ${hint}`

test.each([
  ['redis://:s%40crét@h:1', 'h', 1, 's@crét'],
  ['redis://default:secret@[::1]:7400/0', '::1', 7400, 'secret'],
  ['valkey://h/', 'h', 7379, undefined],
  ['redis://:a:b/c@h:1', 'h', 1, 'a:b/c'],
])('%s is a server', (url, host, port, password) => {
  expect(readServers(url)).toMatchObject({addresses: [{host, port}], password})
})

test('several servers, in one text or in a list', () => {
  const addresses = [
    {host: 'a', port: 1},
    {host: 'b', port: 2},
  ]
  expect(readServers('a:1, b:2')).toEqual({addresses, password: undefined})
  expect(readServers(['redis://:p@a:1', 'b:2'])).toEqual({addresses, password: 'p'})
})

test.each([
  ['unix://kv.sock', 'needs an absolute path'],
  ['redis://h:1/?password=secret', 'ends with "/?password=..."'],
  ['redis://h:1/five', 'not a database number'],
  ['redis://:50%@h:1', 'Write %25'],
  ['https://h:1', 'is not the address of a kv node'],
])('%s is refused in a sentence', async (url, sentence) => {
  const error = await failure(connect(url))
  expect(error).toMatchObject({code: 'E_USAGE', outcome: 'none'})
  expect(said(error)).toContain(sentence)
  expect(said(error)).not.toContain('secret')
})

test('the password of a URL opens the node', async () => {
  const server = closeLater(await startKv({password: 'sécret'}))
  const kv = closeLater(await connect(`redis://default:s%C3%A9cret@127.0.0.1:${server.port}`))
  expect(await kv.set('a', 1)).toBe(true)
  expect(await failure(connect(`redis://127.0.0.1:${server.port}`))).toMatchObject({code: 'E_AUTH'})
})

test('a user of one database needs no right beyond its keys', async () => {
  const standalonePort = await freePort()
  closeLater(await startKv({standalonePort}))
  await callOnce(standalonePort, 'ACL', 'SETUSER', 'é', 'on', '>pw', '~*', 'db=2', '+get', '+set', '+select')
  const kv = closeLater(await connect(`redis://%C3%A9:pw@127.0.0.1:${standalonePort}/2`))
  expect(await kv.set('a', 1)).toBe(true)
})

test('a property that is no option is ignored, and a near miss gets one warning', async () => {
  const {a} = await pair()
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  onTestFinished(() => warn.mockRestore())
  const kv = closeLater(await connect(a.address, {ssl: false, region: 'eu'} as never))
  for (let i = 0; i < 2; i++) {
    expect(await kv.set(FOO, 1, {EX: 5, label: 'mine'} as never)).toBe(true)
    await kv.get(FOO, {timeout: 5} as never)
  }
  const named = warn.mock.calls.map(([text]) => String(text).match(/"\w+"/g)!.join(' '))
  expect(named).toEqual(['"ssl" "tls"', '"EX" "ex"', '"timeout" "timeoutMs"'])
})

test('a wrong value is refused before anything is sent', async () => {
  const {a} = await pair()
  const kv = await client(a.address)
  expect(said(await failure(connect(a.address, {tls: {ca: 'ca.pem'}})))).toContain('not its path')
  expect(said(await failure(kv.set(FOO, Number.NaN)))).toContain('Argument 2 of SET is NaN.')
  expect(said(await failure(kv.expire(FOO, Number.NaN)))).toContain('Argument 2 of PEXPIRE is NaN.')
  expect(said(await failure(kv.send('GET a' as never)))).toBe(
    'A command is a list of its name and its arguments, not one text. Write ["GET","a"].',
  )
  expect(dataOf(a)).toEqual([])
})
