/** The definitions of search indexes, as version 0.9 stores them. This script made indexes.json.zst. */
import {join} from 'node:path'
import {recordFixture, requestsOf} from './types.ts'

export const INDEXES_FIXTURE = join(import.meta.dirname, 'indexes.json.zst')

const WRITES = requestsOf(`
  FT.CREATE words PREFIX 1 h: SCHEMA t TEXT; FT.ALTER words SCHEMA ADD n NUMERIC; FT.ALIASADD alias words;
  FT.CREATE points ON JSON SCHEMA $.v AS v VECTOR HNSW 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2;
  HSET h:1 t lamps n 1; JSON.SET p $ {"v":[97]}`)

export const INDEX_READS = [
  ...requestsOf('FT._LIST; FT.SEARCH alias lamp FILTER n 1 1'),
  ['FT.SEARCH', 'points', '*=>[KNN 1 @v $q]', 'PARAMS', '2', 'q', 'c', 'DIALECT', '2'],
]

if (import.meta.main) await recordFixture(INDEXES_FIXTURE, WRITES, INDEX_READS)
