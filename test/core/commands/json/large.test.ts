/** Large documents: what a change records, and commands that run in steps. */
import {expect, test} from 'vitest'
import {PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {JsonDraft} from '../../../../src/json/edit/draft.ts'
import {Edits} from '../../../../src/json/edit/edits.ts'
import {finish, Meter} from '../../../../src/json/meter.ts'
import {PieceIndex, summaryOf} from '../../../../src/json/text/piece-index.ts'
import {PieceCutter} from '../../../../src/json/text/pieces.ts'
import {seededRandom} from '../../../support/random.ts'
import {RecordedEngine} from '../shared/recorded.ts'

const items = (count: number): object[] =>
  Array.from({length: count}, (_, id) => ({id, title: 'a "quoted", [odd] title'}))
const LARGE = JSON.stringify({before: items(6000), items: [], after: items(6000)})

function withLarge(): RecordedEngine {
  const subject = new RecordedEngine()
  expect(subject.run('JSON.SET', '{t}', '$', LARGE)).toBe('OK')
  return subject
}

test('a change records only the pieces around it', () => {
  const subject = withLarge()
  const requests = [
    ...Array<string[]>(300).fill(['ARRAPPEND', '$.items', `"${'x'.repeat(500)}"`]),
    ...Array<string[]>(300).fill(['ARRINSERT', '$.after', '0', `"${'y'.repeat(500)}"`]),
    ['NUMINCRBY', '$.before[3000].id', '1'],
    ['MERGE', '$', '{"more":1}'],
    ['ARRTRIM', '$.before', '0', '3000'],
  ]
  for (const [name, ...args] of requests) expect(subject.recordBytes(`JSON.${name}`, '{t}', ...args)).toBeLessThan(5000)
  expect(subject.run('JSON.ARRLEN', '{t}', '$.*')).toEqual([3001, 300, 6300, null])
  expect(subject.run('JSON.GET', '{t}', '$.before[-1].id')).toBe('[3001]')
  subject.expectSound()
})

test.each(['middle', 'random'])(
  'inserts at %s places record few pieces on average, although labels run out',
  (where) => {
    const [subject, random, model] = [new RecordedEngine(), seededRandom(1), [] as number[]]
    subject.engine.keyspace.types.documents.pieceBytes = 8
    subject.run('JSON.SET', '{t}', '$', '[]')
    let bytes = 0
    for (let i = 0; i < 3000; i++) {
      const place = where === 'middle' ? i >> 1 : random.below(i + 1)
      bytes += subject.recordBytes('JSON.ARRINSERT', '{t}', '$', place, i)
      model.splice(place, 0, i)
    }
    expect(subject.run('JSON.GET', '{t}')).toBe(JSON.stringify(model))
    expect(bytes / model.length).toBeLessThan(500)
    subject.expectSound()
  },
)

test('a document whose last label is the highest gets new labels', () => {
  const [meter, index, labels] = [new Meter(), new PieceIndex(), [0, Number.MAX_SAFE_INTEGER - 1]]
  const pieces = finish(new PieceCutter(Buffer.from('[11,222]'), 4).all(meter))
  pieces.forEach((piece, i) => index.push(labels[i]!, summaryOf(piece)))
  const draft = new JsonDraft(index, (label) => ({bytes: pieces[labels.indexOf(label)]!, valueOff: 0}), meter, 4)
  const edits = new Edits(draft.text)
  edits.extend(draft.text.root, Buffer.from(',333'))
  finish(draft.apply(edits))
  expect(draft.text.latin1(0, draft.text.root.end)).toBe('[11,222,333]')
  expect(draft.writes).toContainEqual({label: 1, below: Infinity})
})

test('a long command makes only the clients of its key wait', () => {
  const subject = withLarge()
  const client = subject.connect()
  expect(client.send('JSON.GET', '{t}', '$..[?(@.id==5999)].id').verdict).toBe(WAITING)
  expect(subject.connect().send('SET', '{t}other', 1).reply).toBe('OK')
  expect(subject.connect().send('JSON.DEL', '{t}').verdict).toBe(PARKED)
  expect(client.answer()).toBe('[5999,5999]')
})

test.each([
  ['JSON.SET', '{t}', '$', LARGE],
  ['JSON.NUMINCRBY', '{t}', '$..id', '1'],
  ['JSON.MSET', '{t}small', '$', '1', '{t}new', '$', LARGE, '{t}', '$.items', LARGE],
])('%s that is cancelled while it records leaves no trace', (...request) => {
  const subject = withLarge()
  subject.expectNoTraceOf(request, () => subject.engine.effects.isBusy(subject.bucket))
  expect(subject.run('JSON.GET', '{t}')).toBe(LARGE)
  expect(subject.run(...request)).not.toHaveProperty('error')
  subject.expectSound()
})

test('COPY and RENAME keep a large document and its expiry', () => {
  const subject = withLarge()
  for (const request of ['EXPIRE {t} 50', 'COPY {t} {t}copy', 'RENAME {t}copy {t}new', 'JSON.DEL {t} $.before'])
    subject.run(...request.split(' '))
  expect([subject.run('JSON.GET', '{t}new'), subject.run('TTL', '{t}new')]).toEqual([LARGE, 50])
  expect(Number(subject.run('MEMORY', 'USAGE', '{t}new')) / LARGE.length).toBeCloseTo(1.05, 1)
  subject.expectSound()
})

test('ordinary filters stay within the limit of work', () => {
  const subject = withLarge()
  expect(subject.run('JSON.OBJLEN', '{t}', '$.*[?(@.title =~ "^[a-z ]{1,64}.{1,255}$")]')).toHaveLength(12_000)
  expect(subject.run('JSON.GET', '{t}', '$.*[?(@.id == $..id || @.id == $.after[7].id)].id')).toBe('[7,7]')
})
