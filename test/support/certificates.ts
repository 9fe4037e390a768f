/** An authority and its certificates, made with nothing but Node: X.509 version 3 with keys of P-256. */
import {generateKeyPairSync, randomBytes, sign, X509Certificate, type KeyObject} from 'node:crypto'
import {renameSync, writeFileSync} from 'node:fs'
import {isIP} from 'node:net'
import {join} from 'node:path'
import {tempDir} from './temp.ts'
import type {TlsSettings} from '../../src/node/options.ts'

const DAY_MS = 24 * 3_600_000
const PURPOSES = {server: '2b06010505070301', client: '2b06010505070302'}

export interface Wanted {
  /** The common name, and that of its files. */
  readonly name: string
  /** Default: none. */
  readonly hosts?: readonly string[]
  /** Default: it does not say. */
  readonly purposes?: readonly (keyof typeof PURPOSES)[]
  /** From now; default: yesterday, and in a month. */
  readonly days?: readonly [from: number, to: number]
  readonly isAuthority?: boolean
}

/** Paths. */
export interface Issued {
  readonly ca: string
  readonly cert: string
  readonly key: string
}

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts)
  const {length} = body
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255]
  return Buffer.concat([Buffer.from([tag, ...size]), body])
}

const sequence = (...parts: readonly Buffer[]): Buffer => der(0x30, ...parts)
const oid = (hex: string): Buffer => der(0x06, Buffer.from(hex, 'hex'))
const nameOf = (name: string): Buffer => sequence(der(0x31, sequence(oid('550403'), der(0x0c, Buffer.from(name)))))
const extension = (id: string, value: Buffer): Buffer => sequence(oid(id), der(0x04, value))
const ECDSA_SHA256 = sequence(oid('2a8648ce3d040302'))

function timeOf(days: number): Buffer {
  const digits = new Date(Date.now() + days * DAY_MS).toISOString().replace(/\D/g, '').slice(2, 14)
  return der(0x17, Buffer.from(`${digits}Z`))
}

function hostOf(host: string): Buffer {
  return isIP(host) === 4 ? der(0x87, Buffer.from(host.split('.').map(Number))) : der(0x82, Buffer.from(host))
}

function certify(wanted: Wanted, publicKey: KeyObject, issuer: string, issuerKey: KeyObject): string {
  const {name, hosts = [], purposes = [], days = [-1, 30], isAuthority = false} = wanted
  const extensions = [
    extension('551d13', isAuthority ? sequence(der(0x01, Buffer.from([255]))) : sequence()),
    ...(hosts.length > 0 ? [extension('551d11', sequence(...hosts.map(hostOf)))] : []),
    ...(purposes.length > 0 ? [extension('551d25', sequence(...purposes.map((one) => oid(PURPOSES[one]))))] : []),
  ]
  const body = sequence(
    ...[der(0xa0, der(0x02, Buffer.from([2]))), der(0x02, Buffer.from([1]), randomBytes(8)), ECDSA_SHA256],
    ...[nameOf(issuer), sequence(...days.map(timeOf)), nameOf(name), publicKey.export({type: 'spki', format: 'der'})],
    der(0xa3, sequence(...extensions)),
  )
  const signature = der(0x03, Buffer.from([0]), sign('sha256', body, issuerKey))
  return new X509Certificate(sequence(body, ECDSA_SHA256, signature)).toString()
}

export class Authority {
  readonly folder = tempDir('certificates').path
  /** The path of the root's certificate. */
  readonly ca: string
  readonly #name: string
  readonly #key: KeyObject
  /** What stands behind a certificate of its own in a file. */
  readonly #chain: string

  /** `parent`: it is no root. */
  constructor(name = 'test authority', parent?: Authority) {
    const {publicKey, privateKey} = generateKeyPairSync('ec', {namedCurve: 'P-256'})
    this.#name = name
    this.#key = privateKey
    const signer = parent ?? this
    const own = certify({name, isAuthority: true, days: [-400, 400]}, publicKey, signer.#name, signer.#key)
    this.#chain = parent ? own : ''
    this.ca = parent?.ca ?? this.#write('ca.pem', own)
  }

  /** Again with the same name: its files are replaced, one after the other. */
  issue(wanted: Wanted): Issued {
    const {publicKey, privateKey} = generateKeyPairSync('ec', {namedCurve: 'P-256'})
    const cert = this.#write(`${wanted.name}.pem`, certify(wanted, publicKey, this.#name, this.#key) + this.#chain)
    const key = this.#write(`${wanted.name}.key`, privateKey.export({type: 'pkcs8', format: 'pem'}))
    return {ca: this.ca, cert, key}
  }

  /** For a node on this machine. */
  node(more: Partial<TlsSettings> = {}, name = 'node'): TlsSettings {
    const files = this.issue({name, hosts: ['127.0.0.1', 'localhost'], purposes: ['server', 'client']})
    return {...files, isOnly: true, authClients: 'no', isNameUser: false, ...more}
  }

  #write(name: string, text: string): string {
    const path = join(this.folder, name)
    writeFileSync(`${path}.new`, text)
    renameSync(`${path}.new`, path)
    return path
  }
}

export function tlsFlags({ca, cert, key}: Issued): string[] {
  return ['--tls-ca', ca, '--tls-cert', cert, '--tls-key', key]
}
