/**
 * How long does the loop stand still? `node test/core/execution/running/stalls.ts [fields] [budget]` runs the long
 * commands on large values of each type and prints the longest single call of `execute` and of `work`, in ms of CPU of
 * this thread (so that a busy machine does not count). Not a test: it depends on the machine.
 */
import {RecordWriter} from '../../../../src/record/codec.ts'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {ReplyWriter} from '../../../../src/resp/reply-writer.ts'
import {TestEngine, bucketOf, request} from '../../support.ts'
import type {Argument} from '../../support.ts'

const fields = Number(process.argv[2] ?? 1_000_000)
const budget = Number(process.argv[3] ?? 1000)

const subject = new TestEngine()
const {engine, client, host} = subject
subject.now = Date.now()

function measure(call: () => void): number {
  const start = process.threadCpuUsage()
  call()
  const {user, system} = process.threadCpuUsage(start)
  return (user + system) / 1000
}

/** Runs the command and all background work it leaves behind. */
function act(...words: Argument[]): Buffer {
  let steps = 0
  let longest = 0
  let total = 0
  let verdict = 0
  // The hash expires, if it was told to.
  subject.sleep(10)
  const prepared = request(...words)
  subject.out.clear()
  const executed = measure(() => (verdict = engine.execute(client.session, prepared, subject.out)))
  let isBusy = true
  while (isBusy || (verdict === WAITING && !host.answers.has(client.session)) || engine.keyspace.hasGarbage) {
    const took = measure(() => (isBusy = engine.work(budget)))
    longest = Math.max(longest, took)
    total += took
    steps++
  }
  const name = words
    .slice(0, 5)
    .map((word) => (Buffer.isBuffer(word) ? '...' : word))
    .join(' ')
  const figures = [executed, longest, total].map((ms) => ms.toFixed(1).padStart(9)).join('')
  console.log(`${name.padEnd(48)}${figures}${String(steps).padStart(9)}`)
  const out = new ReplyWriter()
  host.answers.get(client.session)?.(out)
  host.answers.delete(client.session)
  return out.take()
}

function fill(key: string): void {
  for (let from = 0; from < fields; from += 1000) {
    const pairs: string[] = []
    for (let i = from; i < Math.min(from + 1000, fields); i++) pairs.push(`field:${i}`, `value:${i}`.padEnd(32, 'x'))
    subject.run('hset', key, ...pairs)
  }
}

fill('{t}hash')
for (let i = 0; i < fields; i++) subject.run('set', `{b}${i}`, 'value')
for (let i = 0; i < fields; i++) subject.run('set', `key:${i}`, 'value')
console.log(`${fields} fields, a bucket of ${fields} keys, ${fields} keys elsewhere; budget ${budget}`)
console.log(`${'ms'.padEnd(48)}  execute     work    total    steps`)
act('hgetall', '{t}hash')
act('hkeys', '{t}hash')
act('hrandfield', '{t}hash', fields / 2)
act('hrandfield', '{t}hash', -100_000)
act('copy', '{t}hash', '{t}copy')
act('rename', '{t}copy', '{t}other')
engine.effects.listen(bucketOf(subject, '{t}'), new RecordWriter())
console.log('with a listener')
act('copy', '{t}hash', '{t}copy')
act('rename', '{t}copy', '{t}other2')
engine.effects.listen(bucketOf(subject, '{t}'), null)
const dump = act('dump', '{t}hash')
act('restore', '{t}restored', 0, dump.subarray(dump.indexOf('\n') + 1, -2))
act('del', '{t}restored')
act('pexpire', '{t}other2', 1)
act('ping', 'after the expiry')
act('keys', '*')
act('keys', 'key:1*')
act('scan', 0, 'COUNT', 100_000)
engine.effects.clear(bucketOf(subject, '{b}'))
act('dbsize')
act('flushall')

/** Runs these lines on a value that was made of so many parts. */
function ofType(add: (i: number) => Argument[], lines: readonly string[]): void {
  for (let i = 0; i < fields; i++) client.raw(...add(i))
  for (const line of ['copy {t}v {t}w', 'memory usage {t}v', ...lines, 'flushall']) act(...line.split(' '))
}

const half = fields >> 1
ofType(
  (i) => ['rpush', '{t}v', i % 4 === 1 ? 'same' : i],
  [
    'lrange {t}v 0 -1',
    `linsert {t}v before ${half} new`,
    'lpos {t}v none',
    'lrem {t}v 0 same',
    `lpop {t}v ${half}`,
    'ltrim {t}w 0 9',
  ],
)
ofType(
  (i) => ['sadd', '{t}v', `member:${i}`],
  ['smembers {t}v', 'sinterstore {t}x {t}v {t}w', 'spop {t}v 2000', `spop {t}v ${half}`],
)
ofType(
  (i) => ['zadd', '{t}v', i, `member:${i}`],
  [
    'zrange {t}v 0 -1 withscores',
    'zunionstore {t}x 2 {t}v {t}w',
    'zremrangebyrank {t}v 0 1999',
    `zpopmin {t}v ${half}`,
  ],
)
ofType(
  (i) => ['xadd', '{t}v', '*', 'field', i],
  [
    'xrange {t}v - +',
    'xgroup create {t}v g 0',
    'xreadgroup group g c streams {t}v >',
    'xreadgroup group g c streams {t}v 0',
    'xpending {t}v g',
    `xautoclaim {t}v g d 0 0 count ${half}`,
    'xgroup delconsumer {t}v g c',
    'xgroup destroy {t}v g',
    'xtrim {t}v maxlen 9',
  ],
)
console.log(`${fields} elements and positions, with a listener`)
for (let from = 0; from < fields; from += 1000) {
  const numbers = Array.from({length: 1000}, (_, i) => ((from + i) * 7919) % fields)
  subject.run('rpush', '{t}list', ...numbers)
  subject.run('geoadd', '{t}geo', ...numbers.flatMap((n) => [(n % 1000) / 100, n / fields, n]))
  subject.run('pfadd', '{t}hll', ...numbers)
}
engine.effects.listen(bucketOf(subject, '{t}'), new RecordWriter())
act('sort_ro', '{t}list')
act('sort', '{t}list', 'BY', '{t}*', 'STORE', '{t}sorted')
act('geosearch', '{t}geo', 'FROMLONLAT', 5, 0, 'BYRADIUS', 900, 'km', 'ASC', 'WITHCOORD')
act('georadius', '{t}geo', 5, 0, 900, 'km', 'STORE', '{t}near')
act('pfmerge', ...new Array<string>(500).fill('{t}hll'))
act('setbit', '{t}bits', 2 ** 31, 1)
act('setbit', '{t}bits', 2 ** 32 - 1, 1)
