/** The bytes that give a JSON text its structure, and the error of this layer. */

export const QUOTE = 34
export const COMMA = 44
export const COLON = 58
export const OPEN_ARRAY = 91
export const BACKSLASH = 92
export const CLOSE_ARRAY = 93
export const OPEN_OBJECT = 123
export const CLOSE_OBJECT = 125

/** How each byte outside a string changes the depth. */
export const DEPTH_CHANGE = new Int8Array(256)
DEPTH_CHANGE[OPEN_ARRAY] = DEPTH_CHANGE[OPEN_OBJECT] = 1
DEPTH_CHANGE[CLOSE_ARRAY] = DEPTH_CHANGE[CLOSE_OBJECT] = -1

/** A text, path or change is refused. The message is the client's error reply. */
export class JsonError extends Error {
  override readonly name = 'JsonError'
}

/** The input is valid, but exceeds one of kv's limits. */
export class JsonLimitError extends JsonError {}
