/** A parsed path. The dialect is that of Redis, which is older than RFC 9535 and has no functions. */
import type {JsonNumber} from '../numbers.ts'

export interface Path {
  /** A path without `$` gives one value, or an error if there is none. Any other gives all of its matches. */
  readonly isLegacy: boolean
  readonly segments: readonly Segment[]
}

export type Segment =
  /** Each name is the compact text `"name":`. */
  | {readonly kind: 'names'; readonly names: readonly Buffer[]}
  | {readonly kind: 'indexes'; readonly indexes: readonly number[]}
  | {readonly kind: 'slice'; readonly from: number; readonly to: number; readonly step: number}
  | {readonly kind: 'children'}
  /** The value itself and everything in it. Another segment always follows. */
  | {readonly kind: 'descent'}
  | {readonly kind: 'filter'; readonly test: Test}

export type Operator = '==' | '!=' | '<' | '<=' | '>' | '>=' | '=~'

export type Test =
  | {readonly kind: 'all' | 'any'; readonly tests: readonly Test[]}
  | {readonly kind: 'not'; readonly test: Test}
  | {readonly kind: 'exists'; readonly term: Term}
  | {readonly kind: 'compare'; readonly left: Term; readonly operator: Operator; readonly right: Term}

/** A Buffer is the UTF-8 of a string. */
export type Scalar = JsonNumber | Buffer | boolean | null

export type Term =
  | {readonly kind: 'constant'; readonly value: Scalar}
  | {readonly kind: '@' | '$'; readonly segments: readonly Segment[]}

/** True if the segment names exactly one place. */
export function isSingle(segment: Segment): boolean {
  return segment.kind === 'names'
    ? segment.names.length === 1
    : segment.kind === 'indexes' && segment.indexes.length === 1
}
