/** One request, as offsets into the bytes that it arrived in. */

const KEEP_ARGS_MAX = 1024
/** A larger request was read into a buffer that nothing uses again. */
export const OWN_REQUEST_BYTES = 1024 * 1024
const NO_BYTES = Buffer.alloc(0)

/** One request: the i-th argument is `buf[off[i], off[i] + len[i])`; argument 0 is the command's name. */
export class Request {
  buf: Buffer = NO_BYTES
  argc = 0
  off: number[] = [0, 0, 0, 0]
  len: number[] = [0, 0, 0, 0]
  /** The bucket and hash of argument 1, if the engine's look-ahead has computed them. Otherwise `bucket` is -1. */
  bucket = -1
  hash = 0
  /** For a session that has a database: the tag with which `bucket` and `hash` were computed. */
  tag = -1
  /** True if the keys have been prefixed with a database's tag. */
  isTagged = false
}

/**
 * Releases the bytes of an executed request, and its arrays if it had very many arguments. The object is reused by the
 * next connection that reads, which may then be idle for days.
 */
export function releaseRequest(request: Request): void {
  request.buf = NO_BYTES
  if (request.off.length <= KEEP_ARGS_MAX) return
  request.off = [0, 0, 0, 0]
  request.len = [0, 0, 0, 0]
}

/** A copy with its own bytes, for a request that must outlive the call it came with. A large one shares its buffer. */
export function copyRequest(request: Request): Request {
  const copy = new Request()
  const last = request.argc - 1
  const from = request.off[0]!
  const bytes = request.buf.subarray(from, request.off[last]! + request.len[last]!)
  copy.buf = bytes.length > OWN_REQUEST_BYTES ? bytes : Buffer.from(bytes)
  copy.argc = request.argc
  copy.isTagged = request.isTagged
  copy.off = request.off.slice(0, request.argc).map((offset) => offset - from)
  copy.len = request.len.slice(0, request.argc)
  return copy
}

export function requestOf(...words: readonly (string | Buffer)[]): Request {
  return requestOfList(words)
}

/** As `requestOf`, for more words than a call can take. */
export function requestOfList(words: readonly (string | Buffer)[]): Request {
  const args = words.map((word) => (typeof word === 'string' ? Buffer.from(word) : word))
  const len = args.map(({length}) => length)
  let end = 0
  const off = len.map((length) => (end += length) - length)
  return Object.assign(new Request(), {buf: Buffer.concat(args), argc: args.length, off, len})
}

/** The request that begins at argument `first` of another; it shares the bytes. */
export function requestFrom({buf, argc, off, len}: Request, first: number): Request {
  const inner = new Request()
  inner.buf = buf
  inner.argc = argc - first
  inner.off = off.slice(first, argc)
  inner.len = len.slice(first, argc)
  return inner
}
