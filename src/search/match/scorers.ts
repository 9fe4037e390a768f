/** The formulas of SCORER, with the constants of Redis Stack 7.4. */

/** A document, and the statistics of its index. */
export interface Scored {
  length: number
  topFrequency: number
  readonly meanLength: number
}

export interface Formula {
  /** The weight of a term that `count` of `total` documents have. */
  readonly rarity: (count: number, total: number) => number
  /** A term's contribution to a document's score. Null: all documents have the index's score. */
  readonly ofTerm: ((frequency: number, document: Scored) => number) | null
  /** The score falls with the distance between the query's words. */
  readonly hasPenalty?: true
  /** A union scores as its best part, and not as their sum. */
  readonly takesBest?: true
  /** The score is divided by the best one of the query. */
  readonly isRelative?: true
  /** The score is divided by this, and then brought below 1 by tanh. */
  readonly tanhFactor?: number
}

const [K1, B] = [1.2, 0.5]
const wholeLog: Formula['rarity'] = (count, total) => Math.floor(Math.log2(1 + (total + 1) / count))
const BM25STD: Formula = {
  rarity: (count, total) => Math.log(1 + (total - count + 0.5) / (count + 0.5)),
  ofTerm: (frequency, {length, meanLength}) =>
    (frequency * (K1 + 1)) / (frequency + K1 * (1 - B + (B * length) / (meanLength || 1))),
}

export const SCORERS = {
  TFIDF: {rarity: wholeLog, ofTerm: (frequency, {topFrequency}) => frequency / topFrequency, hasPenalty: true},
  'TFIDF.DOCNORM': {rarity: wholeLog, ofTerm: (frequency, {length}) => frequency / (length || 1), hasPenalty: true},
  BM25: {
    rarity: wholeLog,
    ofTerm: (frequency, {meanLength}) => frequency / (frequency + K1 * (1 - B + B * meanLength)),
    hasPenalty: true,
  },
  BM25STD,
  'BM25STD.NORM': {...BM25STD, isRelative: true},
  'BM25STD.TANH': {...BM25STD, tanhFactor: 4},
  DISMAX: {rarity: () => 1, ofTerm: (frequency) => frequency, takesBest: true},
  DOCSCORE: {rarity: () => 1, ofTerm: null},
} satisfies Record<string, Formula>

export type ScorerName = keyof typeof SCORERS
export const SCORER_NAMES = Object.keys(SCORERS) as ScorerName[]
