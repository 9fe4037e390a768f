/** Files that people write, as their editors save them: each means what the clean one does, or the cause is named. */
import {writeFileSync} from 'node:fs'
import {homedir} from 'node:os'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {readPassword} from '../../../src/cli/connection/connect.ts'
import {contextsPath, readContexts} from '../../../src/cli/connection/contexts.ts'
import {readSecretLine} from '../../../src/tools/text/secret-file.ts'
import {historyPath} from '../../../src/repl/history.ts'
import {SAVED_FORMS} from '../../support/saved-forms.ts'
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

test('a legacy code page is refused, with the line', () => {
  const latin1 = (text: string): string => file('latin1', Buffer.from(text, 'latin1'))
  expect(() => readPassword(latin1('pässwort\n'))).toThrow(/^The password file .* line 1 is not UTF-8 \(byte 0xe4\)\.$/)
  expect(() => readContexts(latin1('{\n"ä": 1}'))).toThrow(/cannot be read: line 2 is not UTF-8 \(byte 0xe4\)\.$/)
  // Nobody types it, and it may be random bytes.
  expect(readSecretLine(latin1('\xff\xf1\n'))).toHaveLength(2)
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
