/** The definition of an index, as given to FT.CREATE. */
import type {Meter} from '../../json/meter.ts'
import type {Path} from '../../json/path/path.ts'
import type {Language} from '../text/languages.ts'
import type {Value} from '../value.ts'

export const FIELD_TYPES = ['TEXT', 'TAG', 'NUMERIC', 'GEO', 'VECTOR'] as const
export type FieldType = (typeof FIELD_TYPES)[number]

/** In the order of FT.INFO. */
export const FIELD_FLAGS = [
  'CASESENSITIVE',
  'SORTABLE',
  'UNF',
  'NOSTEM',
  'NOINDEX',
  'WITHSUFFIXTRIE',
  'INDEXEMPTY',
  'INDEXMISSING',
] as const
export type FieldFlag = (typeof FIELD_FLAGS)[number]

/** The bytes of one number of a vector. */
export const ELEMENT_BYTES = {FLOAT32: 4, FLOAT64: 8, FLOAT16: 2, BFLOAT16: 2, INT8: 1, UINT8: 1} as const
export type ElementType = keyof typeof ELEMENT_BYTES

export interface VectorOptions {
  readonly algorithm: 'FLAT' | 'HNSW'
  readonly type: ElementType
  readonly dimensions: number
  readonly metric: 'L2' | 'IP' | 'COSINE'
  /** The links of a row on the graph's upper levels. The lowest level has twice as many. */
  readonly m: number
  readonly efConstruction: number
  readonly efRuntime: number
}

/** Where a value is in a document. */
export interface Locator {
  /** A hash's field, or the text of a JSON path. */
  readonly identifier: string
  /** Null for a hash. */
  readonly path: Path | null
}

export interface Field extends Locator {
  /** The field's place in the schema. */
  readonly number: number
  /** The name in queries. */
  readonly name: string
  readonly type: FieldType
  readonly flags: ReadonlySet<FieldFlag>
  readonly weight: number
  /** Empty: a value is one tag. */
  readonly separator: string
  readonly vector: VectorOptions | null
}

export interface DocumentFilter {
  readonly text: string
  /** `load` reads a value of the key's document. Its errors are passed on. */
  accepts(key: string, load: (locator: Locator) => Value, meter: Meter): boolean
}

export interface Schema {
  readonly keyType: 'HASH' | 'JSON'
  readonly prefixes: readonly string[]
  readonly filter: DocumentFilter | null
  readonly stopWords: ReadonlySet<string>
  /** The language of queries and documents that name none. */
  readonly language: Language
  /** Where a document names its language. */
  readonly languageField: Locator | null
  /** The score of every document, from 0 to 1. */
  readonly score: number
  /** Options that only save memory in Redis. They have no effect here, but FT.INFO lists them. */
  readonly hints: readonly string[]
  /** SKIPINITIALSCAN. FT.CREATE refuses it, but a definition that version 0.9 has stored may have it. */
  readonly skipsOlderKeys: boolean
  readonly fields: readonly Field[]
  readonly byName: ReadonlyMap<string, Field>
}
