/** The cases of the growth benchmark cover every command, and kv accepts them. */
import {expect, test} from 'vitest'
import {Stage, WAITING} from '../../core/server-support.ts'
import {TABLE, casesOf, commandsOf, dataOf} from './cases.ts'
import {dataRequests, eachRequests, onceRequests} from './lines.ts'
import {SUITES, WITHOUT_CASE} from './suites.ts'

const MEASURED = new Set(SUITES.flatMap(casesOf).flatMap(({line}) => commandsOf(line)))
const EXCUSED = Object.values(WITHOUT_CASE).flatMap((names) => names.split(' '))

test('every command has a case, or a reason why it needs none', () => {
  const left = TABLE.all.filter((command) => !command.subcommands && !MEASURED.has(command))
  const unexplained = left
    .map(({fullName}) => fullName)
    .filter((name) => !name.endsWith('|help') && !EXCUSED.includes(name) && !EXCUSED.includes(name.split('|')[0]!))
  expect(unexplained).toEqual([])
})

test('a reason names only commands that exist and have no case', () => {
  const unmeasured = TABLE.all.filter((command) => !MEASURED.has(command)).map(({fullName}) => fullName)
  expect(EXCUSED.filter((name) => !unmeasured.includes(name))).toEqual([])
})

test('a line stands for requests of a size', () => {
  const texts = (requests: Iterable<readonly string[]>): string[] => Array.from(requests, (words) => words.join(' '))
  expect(texts(onceRequests('hsetex k fields K [f# v] | lpop k HALF', 4))).toEqual([
    'hsetex k fields 2 f1 v f2 v',
    'lpop k 2',
  ])
  expect(texts(onceRequests('multi | incr k# | exec', 2))).toEqual(['multi', 'incr k1', 'incr k2', 'exec'])
  expect(texts(eachRequests('get k#', 100, 2, 3))).toEqual(['get k4', 'get k54'])
  const data = [...dataRequests('sadd k [@]', 1500)]
  expect([data.length, new Set(data.flatMap((words) => words.slice(2))).size]).toEqual([2, 1500])
})

test.each(SUITES)('kv accepts the cases of $name', (suite) => {
  const SIZE = 20
  const stage = new Stage()
  let client = stage.connect()
  const errors: string[] = []
  const send = (words: readonly (string | Buffer)[]): void => {
    if (client.send(...words) === WAITING) {
      stage.pass(10)
      while (stage.engine.work(1000));
    }
    const replies = client.replies()
    expect(replies.length, words.join(' ')).toBeGreaterThan(0)
    const [first] = replies
    if (typeof first === 'string' && /^-[A-Z]/.test(first)) errors.push(`${words.join(' ')}: ${first}`)
  }
  for (const one of casesOf(suite)) {
    if (one.needsFreshData) {
      stage.disconnect(client)
      client = stage.connect()
      if (!suite.isClusterPort) client.session.database = 0
      for (const words of [['flushall'], ...dataOf(suite, SIZE)]) send(words)
    }
    const dump = one.line.includes('DUMP') ? (client.call('dump', 'k') as string) : ''
    for (const words of one.requests(SIZE, 1, Buffer.from(dump, 'latin1'))) send(words)
  }
  expect(errors).toEqual([])
})
