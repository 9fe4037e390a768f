/**
 * The client library routes a typed command by the key that the server routes it by, and repeats only what the server
 * calls a read.
 */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {keyPlaces, keysAt} from '../../../src/client/commands/key-positions.ts'
import {ALL_COMMANDS} from '../../../src/core/commands/all.ts'
import {KEY_TABLE_FILE, keyTableFile} from '../../docs/key-table.ts'
import {REPO_ROOT} from '../../support/paths.ts'

test('the first key of every command is where the server says', () => {
  const wrong = ALL_COMMANDS.filter(({name, keys, flags}) => {
    if (keys === undefined || keys.after !== undefined) return false
    const places = keyPlaces(name)
    return keysAt(places, 8, () => '1')[0] !== keys.first || (places.isRead && flags.includes('write'))
  })
  expect(wrong.map(({name}) => name)).toEqual([])
})

test('the table of key positions is what `npm run docs` makes', () => {
  expect(readFileSync(REPO_ROOT + KEY_TABLE_FILE, 'utf8')).toBe(keyTableFile())
})
