/**
 * Checks the limits of a document. The parser and every change use them, so that each stored document can be restored.
 */
import {JSON_BYTES_MAX, JSON_DEPTH_MAX, JSON_MEMBERS_MAX, JSON_NAME_BYTES_MAX} from '../constants.ts'
import {JsonLimitError} from './tokens.ts'

export function checkBytes(bytes: number): void {
  if (bytes > JSON_BYTES_MAX)
    throw new JsonLimitError(`ERR a JSON document may have at most ${JSON_BYTES_MAX / 2 ** 20} MB`)
}

export function checkDepth(depth: number): void {
  if (depth > JSON_DEPTH_MAX)
    throw new JsonLimitError(`ERR recursion limit exceeded: JSON may be nested at most ${JSON_DEPTH_MAX} levels deep`)
}

export function checkMembers(count: number): void {
  if (count > JSON_MEMBERS_MAX)
    throw new JsonLimitError(`ERR a JSON object may have at most ${JSON_MEMBERS_MAX} members`)
}

export function checkName(bytes: number): void {
  if (bytes > JSON_NAME_BYTES_MAX)
    throw new JsonLimitError(`ERR the name of a JSON member may have at most ${JSON_NAME_BYTES_MAX / 2 ** 20} MB`)
}
