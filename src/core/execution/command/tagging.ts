/**
 * Puts a database's prefix before the keys of a request, and removes it again. The prefix overwrites the `\r\n$3\r\n`
 * before each key in the read buffer, so nothing is copied. Hot path: `npm run bench -- standalone`.
 */
import {prefixLength} from '../../../base/database-tag.ts'
import {copyRequest} from '../../../resp/request.ts'
import type {Command} from './command.ts'
import type {Request} from '../../../resp/request.ts'

export function tagKeys(command: Command, request: Request, prefix: Buffer): void {
  const first = command.firstKeyOf(request)
  if (first === 0 || prefix.length === 0) return
  const last = Math.min(command.lastKeyOf(request), request.argc - 1)
  for (let i = first; i <= last; i = command.nextKey(i, last)) tagArgument(request, i, prefix)
  request.isTagged = true
}

export function tagArgument(request: Request, i: number, prefix: Buffer): void {
  const {off, len} = request
  const {length} = prefix
  if (off[i]! - length < off[i - 1]! + len[i - 1]!) spread(request, length)
  const {buf} = request
  const at = (off[i]! -= length)
  len[i]! += length
  for (let j = 0; j < length; j++) buf[at + j] = prefix[j]!
}

export function untagKeys(command: Command, request: Request): void {
  const first = command.firstKeyOf(request)
  if (first === 0 || !request.isTagged) return
  const {buf, off, len} = request
  const last = Math.min(command.lastKeyOf(request), request.argc - 1)
  for (let i = first; i <= last; i = command.nextKey(i, last)) {
    const length = prefixLength(buf, off[i])
    off[i]! += length
    len[i]! -= length
  }
  request.bucket = -1
  request.isTagged = false
}

/** Returns a copy of a waiting request without the prefixes, as its client sent it. */
export function untagged({command, request}: {readonly command: Command; readonly request: Request}): Request {
  const copy = copyRequest(request)
  untagKeys(command, copy)
  return copy
}

/** Copies the arguments to a new buffer with `room` bytes before each. An inline request has no such room. */
function spread(request: Request, room: number): void {
  const {buf, off, len, argc} = request
  let size = 0
  for (let i = 0; i < argc; i++) size += room + len[i]!
  request.buf = Buffer.allocUnsafe(size)
  for (let i = 0, at = 0; i < argc; at += room + len[i++]!) {
    buf.copy(request.buf, at, off[i], off[i]! + len[i]!)
    off[i] = at
  }
}
