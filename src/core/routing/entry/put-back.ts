/** Finds the command with which an entry node undoes a blocking pop (protocol/put-back.ts). */
import {putBackFor, type PutBack} from '../../../protocol/put-back.ts'
import type {Command} from '../../execution/command/command.ts'
import type {Request} from '../../../resp/request.ts'

export {putBackRequest, type PutBack} from '../../../protocol/put-back.ts'

/** The command that undoes this request, or null if none is needed. */
export function putBackOf(command: Command, request: Request): PutBack | null {
  const {fullName} = command
  if (fullName !== 'blmpop') return putBackFor(fullName, '')
  const {argc, buf, off, len} = request
  const side = command.lastKeyOf(request) + 1
  if (side >= argc) return null
  return putBackFor(fullName, buf.toString('latin1', off[side], off[side]! + Math.min(len[side]!, 'RIGHT'.length)))
}
