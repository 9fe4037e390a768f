/** The cjson settings that a script can change. */
import {Opaque} from '../runtime/value.ts'

/** `cjson.null`. */
export const JSON_NULL = new Opaque('userdata')

export const JSON_DEFAULTS = {
  /**
   * A list is too sparse if its highest index exceeds both `sparseSafe` and `sparseRatio` times its number of items.
   * Such a list is encoded as an object if `convertsSparse` is set, and is an error otherwise.
   */
  convertsSparse: false,
  sparseRatio: 2,
  sparseSafe: 10,
  encodeDepthMax: 1000,
  decodeDepthMax: 1000,
  precision: 14,
  /** Has no effect here. */
  keepsBuffer: true,
  /** Whether Infinity and NaN are allowed. `decodesInvalid` also allows hexadecimal numbers. */
  encodesInvalid: false as boolean | 'null',
  decodesInvalid: true,
}

export type JsonSettings = Readonly<typeof JSON_DEFAULTS>
