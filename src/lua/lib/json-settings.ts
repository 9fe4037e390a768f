/** The cjson settings that a script can change. */
import {Opaque} from '../runtime/value.ts'

/** `cjson.null`. */
export const JSON_NULL = new Opaque('userdata')

export const JSON_DEFAULTS = {
  /**
   * A list is too sparse if its highest index is above `sparseSafe`, and `sparseRatio` times its items. It becomes an
   * object then, or an error.
   */
  convertsSparse: false,
  sparseRatio: 2,
  sparseSafe: 10,
  encodeDepthMax: 1000,
  decodeDepthMax: 1000,
  precision: 14,
  /** Has no effect here. */
  keepsBuffer: true,
  /** Infinity and NaN; when decoding, hexadecimal numbers too. */
  encodesInvalid: false as boolean | 'null',
  decodesInvalid: true,
}

export type JsonSettings = Readonly<typeof JSON_DEFAULTS>
