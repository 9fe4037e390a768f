/**
 * How a person names the old server and logs in there. `kv migrate start` keeps the login in its folder, readable only
 * by its user, so that the other commands need no flags on the same machine.
 */
import {readFileSync} from 'node:fs'
import {rm, writeFile} from 'node:fs/promises'
import {join} from 'node:path'
import {parseAddress} from '../../base/address.ts'
import {secureContextOf} from '../../client/connection/tls.ts'
import {readPem, type PemKind} from '../../disk/pem-file.ts'
import {KvError} from '../../errors.ts'
import {cleanTyped} from '../text/pasted-text.ts'
import {readPasswordLine} from '../text/secret-file.ts'
import {Source, type SourceSpec} from './source.ts'
import type {Migration} from '../../protocol/migration.ts'

const LOGIN_FILE = 'login.json'
const URL_PARTS = /^(?:(?:redis|valkey)(s?)([+-]sentinel)?:\/\/)?(?:(.*)@)?([^@/?#]+)(?:\/([^/?#]*))?$/i
const FORM = 'Write redis://user:password@host:port, rediss:// for TLS, or redis+sentinel://host:port,host:port/name.'

type SourceFile = 'source-password-file' | 'sentinel-password-file' | 'source-ca' | 'source-cert' | 'source-cert-key'
/** Paths of files, by the flags that name them. */
export type SourceFlags = {readonly [name in SourceFile]?: string | undefined}

/** No message repeats the URL, which may have a password. Errors: E_USAGE, E_TLS. */
export function parseSource(url: string, flags: SourceFlags = {}): SourceSpec {
  const [, secure, sentinel, login = '', hosts, path = ''] = URL_PARTS.exec(cleanTyped(url)) ?? []
  const seeds = hosts?.split(',').map((host) => parseAddress(host, sentinel ? 26379 : 6379)) ?? [undefined]
  if (!seeds.every((seed) => seed !== undefined)) throw new KvError('E_USAGE', 'That is not the URL of a server.', FORM)
  if (!sentinel && !/^0?$/.test(path))
    throw new KvError('E_USAGE', 'A migration takes all databases of a server.', 'Leave out what follows the port.')
  const [, user, password] = /^([^:]*):?(.*)$/s.exec(login)!.map(decoded)
  const tls = tlsOf(flags)
  const fromFile = (path: string | undefined): string | undefined => (path ? readPasswordLine(path) : undefined)
  const given = password || fromFile(flags['source-password-file']) || process.env['KV_SOURCE_PASSWORD']
  return {
    seeds,
    masterName: (sentinel && decoded(path)) || undefined,
    login: {
      user: user === 'default' ? undefined : user || undefined,
      password: given?.replace(/[\r\n]+$/, '') || undefined,
      tls: tls ?? (secure ? {} : undefined),
    },
    sentinelPassword: fromFile(flags['sentinel-password-file']),
  }
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw new KvError('E_USAGE', 'The URL has a % that is not followed by two hex digits.', 'Write %25 for it.')
  }
}

function tlsOf(flags: SourceFlags): SourceSpec['login']['tls'] {
  const read = (flag: keyof SourceFlags, kind: PemKind): string | undefined =>
    flags[flag] === undefined ? undefined : readPem(`--${flag}`, flags[flag], kind).join('')
  const tls = {
    ca: read('source-ca', 'certificate'),
    cert: read('source-cert', 'certificate'),
    key: read('source-cert-key', 'key'),
  }
  if ((tls.ca ?? tls.cert ?? tls.key) === undefined) return undefined
  secureContextOf(tls)
  return tls
}

export async function saveLogin(dir: string, {login, sentinelPassword}: SourceSpec): Promise<void> {
  await forgetLogin(dir)
  await writeFile(join(dir, LOGIN_FILE), JSON.stringify({login, sentinelPassword}), {mode: 0o600, flag: 'wx'})
}

export function forgetLogin(dir: string): Promise<void> {
  return rm(join(dir, LOGIN_FILE), {force: true})
}

function savedLogin(dir: string): Partial<SourceSpec> {
  try {
    return JSON.parse(readFileSync(join(dir, LOGIN_FILE), 'utf8')) as Partial<SourceSpec>
  } catch {
    return {}
  }
}

/** The source of a migration that has begun. Flags take precedence over the saved login. Errors: as `parseSource`. */
export function sourceOf({source, dir, master}: Migration, flags: SourceFlags): Source {
  const [spec, saved] = [parseSource(source, flags), savedLogin(dir)]
  const {user, password = saved.login?.password, tls} = spec.login
  return new Source({
    ...spec,
    seeds: master && !spec.masterName ? [master, ...spec.seeds] : spec.seeds,
    login: {user, password, tls: tls && (tls.ca ?? tls.cert) === undefined ? (saved.login?.tls ?? tls) : tls},
    sentinelPassword: spec.sentinelPassword ?? saved.sentinelPassword,
  })
}
