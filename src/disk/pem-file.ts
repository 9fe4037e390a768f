/** Reads a file of certificates or a key, however an editor or another system saved it. */
import {X509Certificate} from 'node:crypto'
import {readFileSync, statSync} from 'node:fs'
import {KvError} from '../errors.ts'
import {describeErrno} from './durable-file.ts'
import {decodeAnyBytes} from './text-file.ts'

/** The size limit of a PEM file. All root certificates of a system take about a quarter of it. */
const PEM_BYTES_MAX = 1024 * 1024

export type PemKind = 'certificate' | 'key'

const BLOCKS = /-----BEGIN ([A-Z0-9 ]+)-----([^]*?)-----END \1-----/g

/** Returns the certificates, or the key, in PEM. `flag`: the flag that named the file, for messages. Errors: E_TLS. */
export function readPem(flag: string, path: string, kind: PemKind): string[] {
  const refuse = (why: string, hint: string): KvError => new KvError('E_TLS', `${flag} ${path} ${why}.`, hint)
  let bytes: Buffer | null
  try {
    bytes = statSync(path).size > PEM_BYTES_MAX ? null : readFileSync(path)
  } catch (error) {
    throw refuse(`cannot be read: ${describeErrno(error)}`, 'Is the path right, and may this user read it?')
  }
  if (bytes === null) throw refuse(`has more than ${PEM_BYTES_MAX} bytes`, `Name a file with the ${kind} in PEM.`)
  // The text around the blocks may be in any encoding.
  const text = decodeAnyBytes(bytes, refuse)
  const blocks = [...text.matchAll(BLOCKS)].filter(([, label]) =>
    label!.endsWith(kind === 'key' ? 'PRIVATE KEY' : 'CERTIFICATE'),
  )
  if (blocks.length === 0) throw refuse(`has no ${kind} in PEM`, hintFor(kind, bytes, text))
  if (blocks.some(([block]) => /ENCRYPTED/.test(block)))
    throw refuse('has a passphrase', `Remove the passphrase: openssl pkey -in ${path} -out plain.key`)
  const pems = blocks.map(([, label, body]) => `-----BEGIN ${label}-----\n${lines(body!)}\n-----END ${label}-----\n`)
  try {
    if (kind === 'certificate') for (const pem of pems) new X509Certificate(pem)
  } catch {
    throw refuse('is damaged', 'Copy it again from where it was made.')
  }
  return pems
}

/** Normalizes the blanks and line ends of a PEM body, which may come from a YAML file or a variable. */
function lines(body: string): string {
  return body.replace(/\s|\\n/g, '').replace(/.{64}(?=.)/g, '$&\n')
}

function hintFor(kind: PemKind, bytes: Buffer, text: string): string {
  const tool = kind === 'key' ? 'pkey' : 'x509'
  if (bytes[0] === 0x30)
    return `It looks like DER or PKCS#12: openssl ${tool} -in FILE -out FILE.pem, or openssl pkcs12 -nodes.`
  if (text.includes('-----END ')) return 'It has something else: are the files of certificate and key swapped?'
  return 'It needs the lines from -----BEGIN to -----END.'
}
