/**
 * A node's certificate, key and trusted CAs, reloaded when their files change. New files apply to new connections, and
 * open connections continue. Files that do not match, as while they are replaced one by one, are ignored.
 *
 * The files are polled, because a watch misses a symlink that is repointed, which is how Kubernetes and certbot renew.
 */
import {stat} from 'node:fs/promises'
import {secureContextOf} from '../../client/connection/tls.ts'
import {readPem} from '../../disk/pem-file.ts'
import {announced} from '../listen.ts'
import {requireUsable, type Bearer} from './certificate-checks.ts'
import type {KvError} from '../../errors.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions, TlsSettings} from '../options.ts'

/** The files are polled every TLS_LOOK_MS. From TLS_EXPIRY_WARNING_MS before expiry, a warning is logged once a day. */
const TLS_LOOK_MS = 1_000
const TLS_EXPIRY_WARNING_MS = 14 * 24 * 3_600_000

const DAY_MS = 24 * 3_600_000
/** The stamp of a path that is not a regular file. A pipe is read only once, because a second read would block. */
const NO_FILE = 'pipe'

/** The contents of the CA, certificate and key files, in PEM. */
export interface Credentials {
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export class Certificates {
  readonly settings: TlsSettings
  /** The credentials in use. Each change replaces this object. */
  current!: Credentials
  /** The earliest expiry in the certificate's chain, in Unix ms. */
  expiresAt = 0
  readonly #bearer: Bearer | null
  readonly #log: NodeLog
  readonly #listeners: (() => void)[] = []
  #timer: NodeJS.Timeout | null = null
  /** The files' stamps (inode, size, ctime) when they were last loaded, and when they were last rejected. */
  #taken = ''
  #refused = {stamp: '', count: 0}
  #warnedAt = Number.NEGATIVE_INFINITY

  /** Returns null if the node does not use TLS. Errors: E_TLS. */
  static of({tls, announce, host, secret}: NodeOptions, log: NodeLog): Certificates | null {
    const bearer = {host: announced(announce ?? host, 0).host, hasSecret: secret !== undefined}
    return tls ? new Certificates(tls, bearer, log) : null
  }

  /** Errors: E_TLS. */
  static ofProxy(settings: TlsSettings, log: NodeLog): Certificates {
    return new Certificates(settings, null, log)
  }

  private constructor(settings: TlsSettings, bearer: Bearer | null, log: NodeLog) {
    this.settings = settings
    this.#bearer = bearer
    this.#log = log
    this.#read()
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /** Polls the files for changes until `stop` is called. */
  watch(): void {
    this.#timer = setTimeout(() => void this.#look().then(() => this.#timer?.refresh()), TLS_LOOK_MS).unref()
  }

  stop(): void {
    if (this.#timer) clearTimeout(this.#timer)
    this.#timer = null
  }

  /** Loads and checks the files. Returns true if their content has changed. */
  #read(): boolean {
    const {settings} = this
    const pems = {
      cert: readPem('--tls-cert', settings.cert, 'certificate'),
      key: readPem('--tls-key', settings.key, 'key')[0]!,
      ca: readPem('--tls-ca', settings.ca, 'certificate'),
    }
    const next = {ca: pems.ca.join(''), cert: pems.cert.join(''), key: pems.key}
    if (JSON.stringify(next) === JSON.stringify(this.current)) return false
    const expiresAt = requireUsable(pems, settings, this.#bearer, Date.now())
    secureContextOf(next)
    this.current = next
    this.expiresAt = expiresAt
    return true
  }

  async #look(): Promise<void> {
    const {ca, cert, key} = this.settings
    const stamp = (await Promise.all([ca, cert, key].map(stampOf))).join()
    if (stamp !== this.#taken && !stamp.includes(NO_FILE)) this.#renew(stamp)
    const now = Date.now()
    if (this.expiresAt - now > TLS_EXPIRY_WARNING_MS || now - this.#warnedAt < DAY_MS) return
    this.#warnedAt = now
    const fields = {file: cert, expires: new Date(this.expiresAt).toISOString()}
    const what = now > this.expiresAt ? 'has expired, so no client can connect' : 'expires soon'
    this.#log.warn(fields, `the certificate ${what}: replace its files, which are read without a restart`)
  }

  /** Reloads the files. Rejected files are retried at each poll, because a certificate may just not be valid yet. */
  #renew(stamp: string): void {
    try {
      const isNew = this.#read()
      this.#taken = stamp
      if (!isNew) return
      for (const listener of this.#listeners) listener()
      this.#log.info({expires: new Date(this.expiresAt).toISOString()}, 'the new certificates are in use')
    } catch (error) {
      // Catch every error, OpenSSL's too: a bad file must not stop a running node.
      const {message, hint} = error as KvError
      this.#refused = {stamp, count: stamp === this.#refused.stamp ? this.#refused.count + 1 : 1}
      // Log only the second failure: at the first, the matching key or certificate may be about to be replaced too.
      if (this.#refused.count === 2) this.#log.error({hint}, `the old certificate stays in use: ${message}`)
    }
  }
}

function stampOf(path: string): Promise<string> {
  return stat(path).then(
    (found) => (found.isFile() ? `${found.ino} ${found.size} ${found.ctimeMs}` : NO_FILE),
    () => 'none',
  )
}
