/** Files that people write, as their editors save them: each means what the clean one does, or the cause is named. */
import {readFileSync, writeFileSync} from 'node:fs'
import {homedir} from 'node:os'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {readConfigFile} from '../../../src/cli/config/config-file.ts'
import {readPassword} from '../../../src/cli/connection/connect.ts'
import {contextsPath, readContexts} from '../../../src/cli/connection/contexts.ts'
import {readPem} from '../../../src/disk/pem-file.ts'
import {usersFileAt} from '../../../src/node/security/users-file.ts'
import {readSecretLine} from '../../../src/tools/text/secret-file.ts'
import {historyPath} from '../../../src/repl/history.ts'
import {Authority} from '../../support/certificates.ts'
import {SAVED_FORMS, UNMARKED_FORMS} from '../../support/saved-forms.ts'
import {tempDir} from '../../support/temp.ts'

function file(name: string, content: string | Buffer): string {
  const path = join(tempDir('saved').path, name)
  writeFileSync(path, content)
  return path
}

const CONTEXTS = '{"version": 1, "current": "prod",\r\n "contexts": {"prod": {"node": "10.0.0.1:7379"}}}\r\n\r\n'

test.each(SAVED_FORMS)('%s: password, secret, contexts', (_name, save) => {
  for (const text of ['pässwort', 'pässwort\n', 'pässwort\r\n\r\n', ' pässwort \t\r\n'])
    expect([readPassword(file('p', save(text))), readSecretLine(file('s', save(text)))]).toEqual([
      'pässwort',
      'pässwort',
    ])
  const {current, byName} = readContexts(file('contexts.json', save(CONTEXTS)))
  expect([current, byName.get('prod')]).toEqual(['prod', {node: '10.0.0.1:7379'}])
})

const latin1 = (text: string): string => file('latin1', Buffer.from(text, 'latin1'))

test('a legacy code page is refused, with the file and the line', () => {
  expect(() => readPassword(latin1('pässwort\n'))).toThrow(/^The password file .*latin1 is not UTF-8 in line 1\.$/)
  expect(() => readContexts(latin1('{\n"ä": 1}'))).toThrow(/^The contexts file .*latin1 is not UTF-8 in line 2\.$/)
  expect(() => readConfigFile(latin1('# ä\rrequirepass ä\n'))).toThrow(/file .*latin1 is not UTF-8 in line 2\.$/)
  expect(usersFileAt(latin1('user a on >ä')).read()).toMatchObject({
    message: 'it is not UTF-8 in line 1. Save it as UTF-8 and try again',
  })
})

test('text that kv does not use may be in a legacy code page', () => {
  expect(readPassword(latin1('secret\nf\xfcr alle'))).toBe('secret')
  const {directives} = readConfigFile(latin1('\xef\xbb\xbf # Gr\xfc\xdfe\nrequirepass \xef\xbf\xbd'))
  expect(directives).toMatchObject([{name: 'requirepass', args: ['\ufffd']}])
  const pem = readFileSync(new Authority().node().cert, 'latin1')
  expect(readPem('--ca', latin1(`M\xfcller\xe4${pem}\xff`), 'certificate')).toEqual([pem])
})

test('an escape in a configuration file must give UTF-8', () => {
  expect(readConfigFile(file('c', 'zone "\\xc3\\xa4"')).directives[0]!.args).toEqual(['ä'])
  expect(() => readConfigFile(file('c', 'zone "\\xe4"'))).toThrow('line 1: the \\x escapes are not UTF-8.')
})

test.each([
  ['\xff\xf1\nx', '\ufffd\ufffd'],
  ['a\xf0\x9f\x94b\xe2\x82\n\xac', 'a\ufffdb\ufffd'],
  ['\xff\xfe\x00\xd8a\x00b', '\ufffda\ufffd'],
  ['a\x00b\x00', 'ab'],
  ['\x00a\x41\x42', 'a\u4142'],
  ['ab\x00\rc', 'ab\0\rc'],
])('the random bytes %j give the secret that a node of 0.9 has', (bytes, secret) => {
  expect(readSecretLine(latin1(bytes))).toBe(secret)
})

test.each(UNMARKED_FORMS)('%s is refused in every file but the secret', (_name, save) => {
  const readers = [readPassword, readContexts, readConfigFile, (path: string) => readPem('--ca', path, 'certificate')]
  const message = /unmarked has a zero byte, as UTF-16 without a byte-order mark does\.$/
  for (const read of readers) expect(() => read(file('unmarked', save('# text\r\n')))).toThrow(message)
  for (const text of ['пароль\n', 'пароль\r\n', 'пароль1'])
    expect(() => readPassword(file('unmarked', save(text)))).toThrow(message)
})

test('a file without a first line is named for what it is', () => {
  expect(() => readPassword(file('p', '\ufeff\r\nsecret'))).toThrow('The first line of the password file')
  expect(() => readSecretLine(file('s', ' \n'))).toThrow('The first line of the secret file')
})

test('an XDG folder that is not absolute is ignored, as the specification says', () => {
  const home = homedir()
  for (const folder of ['', 'conf', './conf', '~/conf'])
    expect([contextsPath({XDG_CONFIG_HOME: folder}), historyPath({XDG_STATE_HOME: folder})]).toEqual([
      `${home}/.config/kv/contexts.json`,
      `${home}/.local/state/kv/history`,
    ])
  expect([contextsPath({XDG_CONFIG_HOME: '/x'}), historyPath({XDG_STATE_HOME: '/y'})]).toEqual([
    '/x/kv/contexts.json',
    '/y/kv/history',
  ])
})
