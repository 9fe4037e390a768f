/** kv gives the recorded replies of Redis Stack's search, by their values. */
import {pathToFileURL} from 'node:url'
import {existsSync} from 'node:fs'
import {expect, test} from 'vitest'
import {TestEngine} from '../../core/support.ts'
import {OUTSIDE_DATA} from '../../support/paths.ts'
import {casesOf, type Answer} from './answers.ts'
import {essenceOf, isSameEssence} from './search-replies.ts'
import {SEARCH_BUGS} from './server-bugs.ts'

/** The queries whose replies differ, each after its case's number. */
function differences(cases: readonly Answer[][], proto: 2 | 3, segmentRows?: number): string[] {
  const subject = new TestEngine()
  const client = subject.connectTo(0)
  client.session.proto = proto
  if (segmentRows) subject.engine.search.indexes.segmentRows = segmentRows
  return cases.flatMap((answers, i) => {
    client.run('FLUSHDB')
    return answers.flatMap(({request, [`resp${proto}` as const]: wanted}) => {
      const got = client.raw(...request)
      const isSame =
        !/^ft\./i.test(request[0]!) ||
        isSameEssence(essenceOf(request, got), essenceOf(request, Buffer.from(wanted, 'latin1')))
      return isSame ? [] : `${i} ${request[2] ?? request.join(' ')}`
    })
  })
}

test.each([
  [2, undefined],
  [3, 7],
] as const)('search in RESP%i, with segments of %s rows', {tags: ['ci']}, (proto, rows) => {
  expect(differences(casesOf('examples'), proto, rows)).toEqual([])
  expect(differences(casesOf('search'), proto, rows).sort()).toEqual(SEARCH_BUGS.toSorted())
})

test.for([2, 3] as const)("valkey-search's cases in RESP%i", {tags: ['release']}, (proto, context) => {
  context.skip(!existsSync(`${OUTSIDE_DATA}/answers`), 'KV_TESTS_DATA names no folder with public data')
  expect(differences(casesOf('valkey-search', pathToFileURL(`${OUTSIDE_DATA}/answers/`)), proto)).toEqual([])
})
