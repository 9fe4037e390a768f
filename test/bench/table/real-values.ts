/** Values that are cut from public files which come with Node.js and with the checkout's dependencies. */
import {randomBytes} from 'node:crypto'
import {globSync, readFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {Prng} from '../../../src/base/prng.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {Values} from './values.ts'
import type {MakeRequest} from '../bulk-load.ts'

const DEPENDENCIES = join(REPO_ROOT, 'node_modules')
const NPM_MANUAL = join(dirname(process.execPath), '../lib/node_modules/npm/docs/output')

/** Gives random pieces of the files' text, without indentation and with only ASCII characters. */
function piecesOf(folder: string, ending: string, length: number): () => string {
  const files = globSync(`**/*.${ending}`, {cwd: folder, withFileTypes: true}).filter((entry) => entry.isFile())
  const whole = files.map(({parentPath, name}) => readFileSync(join(parentPath, name), 'latin1')).join('')
  const [text, random] = [whole.replaceAll(/^\s+|[^\n -~]/gm, ''), new Prng(1)]
  return () => {
    const from = random.below(text.length - length)
    return text.slice(from, from + length)
  }
}

function sessions(): () => string {
  const values = new Values()
  return () => {
    const [, name, , email, , , , , , seen] = values.userFields()
    const cookie = {originalMaxAge: 86_400_000, expires: seen, secure: true, httpOnly: true, path: '/', sameSite: 'lax'}
    const user = {id: values.token(32), email, name, roles: ['member']}
    return JSON.stringify({cookie, csrf: values.token(24), passport: {user}, flash: {}, locale: 'en-GB'})
  }
}

export const prose = (length: number): (() => string) => piecesOf(DEPENDENCIES, 'md', length)

const sets =
  (next: () => string | Buffer): MakeRequest =>
  () => ['SET', next()]

/** Each call of an entry begins its values anew. */
export const REAL_VALUES: Readonly<Record<string, () => MakeRequest>> = {
  'sessions of 300 B': () => sets(sessions()),
  'JSON of 500 B': () => sets(piecesOf(DEPENDENCIES, 'json', 500)),
  'prose of 300 B': () => sets(prose(300)),
  'prose of 1 KB': () => sets(prose(1_000)),
  'HTML of 2 KB': () => sets(piecesOf(NPM_MANUAL, 'html', 2_000)),
  'hashes of 8 fields': () => {
    const values = new Values()
    return () => ['HSET', ...values.userFields()]
  },
  'random bytes, 300 B': () => sets(() => randomBytes(300)),
}
