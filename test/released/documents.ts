/** The records of JSON documents and Bloom filters, as version 0.9 stores them. This script made documents.json.zst. */
import {join} from 'node:path'
import {recordFixture, requestsOf} from './types.ts'

export const DOCUMENTS_FIXTURE = join(import.meta.dirname, 'documents.json.zst')

const LONG = JSON.stringify(Array.from({length: 1000}, (_, id) => ({id, text: 'a,"[b'})))

export const DOCUMENT_WRITES = requestsOf(`
  JSON.SET small $ {"2":9007199254740993,"1":[1.0]}; JSON.SET large $ ${LONG}; JSON.DEL large $[100:500];
  JSON.ARRINSERT large $ 50 ${LONG}; PEXPIREAT large 4000000000000;
  BF.RESERVE filter 0.01 3 EXPANSION 3000; BF.ADD filter a; BF.MADD filter b c d e`)

export const DOCUMENT_READS = requestsOf(`
  JSON.GET small; JSON.GET large; JSON.GET large $[50][-1] $[300]; PEXPIRETIME large;
  BF.INFO filter; BF.MEXISTS filter a b c d e f; BF.SCANDUMP filter 9`)

if (import.meta.main) await recordFixture(DOCUMENTS_FIXTURE, DOCUMENT_WRITES, DOCUMENT_READS)
