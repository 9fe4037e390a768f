/** Searches that take many steps, against a look at every member. */
import {expect, test} from 'vitest'
import {seededRandom} from '../../../support/random.ts'
import {RecordedEngine} from '../shared/recorded.ts'

function scattered(): {subject: RecordedEngine; places: {name: string; x: number; y: number}[]} {
  const subject = new RecordedEngine()
  const random = seededRandom(3)
  const places = Array.from({length: 1500}, (_, i) => ({
    name: `p${i}`,
    x: random.next() * 8 - 4,
    y: 40 + random.next() * 8,
  }))
  subject.run('GEOADD', '{t}', ...places.flatMap(({name, x, y}) => [x, y, name]))
  return {subject, places}
}

test('a circle gives and stores its members by distance', () => {
  const {subject, places} = scattered()
  const near = places
    .map(({name}) => ({name, metres: Number(subject.run('GEODIST', '{t}', 'p0', name))}))
    .filter(({metres}) => metres <= 400_000)
    .sort((a, b) => a.metres - b.metres)
    .map(({name}) => name)
  const search = ['GEORADIUSBYMEMBER', '{t}', 'p0', 400, 'km']
  expect(subject.run(...search, 'ASC')).toEqual(near)
  expect(subject.run(...search, 'DESC', 'COUNT', 7)).toEqual(near.slice(-7).reverse())
  subject.expectNoTraceOf([...search, 'STORE', '{t}to'], () => subject.engine.effects.isBusy(subject.bucket))
  expect(subject.run(...search, 'STOREDIST', '{t}')).toBe(near.length)
  expect(subject.run('ZRANGE', '{t}', 0, -1)).toEqual(near)
  subject.expectSound()
})

test('a polygon gives the members between its edges', () => {
  const {subject, places} = scattered()
  const inside = places.filter(({x, y}) => Math.abs(x) + Math.abs(y - 44) < 3).map(({name}) => name)
  const found = subject.run('GEOSEARCH', '{t}', 'BYPOLYGON', 4, -3, 44, 0, 47, 3, 44, 0, 41) as string[]
  expect(found.sort()).toEqual(inside.sort())
})
