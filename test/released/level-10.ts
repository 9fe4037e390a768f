/** What level 10 adds to records and definitions. This script made level-10.json.zst. */
import {join} from 'node:path'
import {recordFixture, requestsOf} from './types.ts'

export const LEVEL_10_FIXTURE = join(import.meta.dirname, 'level-10.json.zst')

const WRITES = requestsOf(`
  FT.CREATE words LANGUAGE german FILTER @n>0 SCHEMA t TEXT n NUMERIC; FT.SYNUPDATE words homes haus heim;
  HSET h:1 t hauses n 1; HSET h:2 t heim n 0;
  FT.SUGADD cities Bern 2 PAYLOAD BRN; FT.SUGADD cities Berlin 1; FT.SUGADD cities Berlin 7 INCR;
  BLESS SET h:1 NO-EVICT; BLESS SET h:2 NO-EVICT; BLESS CLEAR h:2 NO-EVICT;
  SADDEX online EXAT 4000000000 MEMBERS 2 ada bob; SPERSIST online MEMBERS 1 bob;
  XADD jobs 1 f v; XGROUP CREATE jobs g 0; XNACK jobs g FATAL IDS 1 1 FORCE`)

export const LEVEL_10_READS = requestsOf(`
  FT.SYNDUMP words; FT.SEARCH words haus; FT.SUGGET cities ber WITHSCORES WITHPAYLOADS; BLESS GET h:1; BLESS GET h:2;
  SEXPIRETIME online MEMBERS 2 ada bob; XPENDING jobs g - + 9`)

if (import.meta.main) await recordFixture(LEVEL_10_FIXTURE, WRITES, LEVEL_10_READS)
