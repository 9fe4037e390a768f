/** A round of random commands on two servers that begin empty. */
import {encodeCommand, rawConnection} from '../../support/raw-connection.ts'
import {runSeed, seededRandom} from '../../support/random.ts'
import type {TestServer} from '../../support/server.ts'
import {normalise} from './normalise.ts'
import {normaliserOf, randomCommand, RANDOM_KEYS} from './random-commands.ts'

export const SEED = runSeed()
export const COMMANDS_PER_ROUND = 60

type Request = readonly string[]

/** What is asked of each key in the end. */
function inventory(): Request[] {
  const questions = RANDOM_KEYS.flatMap((key) => [
    ['GET', key],
    ['HGETALL', key],
    ['LRANGE', key, '0', '-1'],
    ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
    ['SMEMBERS', key],
    ['XRANGE', key, '-', '+'],
    ['PEXPIRETIME', key],
  ])
  return [['DISCARD'], ['UNWATCH'], ...questions, ['DBSIZE']]
}

async function repliesOf(server: TestServer, requests: readonly Request[], hello: boolean): Promise<string[]> {
  const connection = await rawConnection(server.port)
  const setup: Request[] = hello ? [['HELLO', '3'], ['FLUSHALL']] : [['FLUSHALL']]
  const all = [...setup, ...requests].map((args) => encodeCommand(args.map((arg) => Buffer.from(arg, 'latin1'))))
  connection.write(Buffer.concat(all))
  const replies = await connection.replies(all.length)
  connection.close()
  return replies.slice(setup.length).map((raw, i) => normalise(raw, normaliserOf(requests[i]![0]!), [], 0))
}

const shown = (args: Request): string => args.map((arg) => JSON.stringify(arg)).join(' ')

/** One round on both servers; text of the first difference, with all that led to it. `tag`: what keys begin with. */
export async function firstDifference(
  a: TestServer,
  b: TestServer,
  round: number,
  make = randomCommand,
  tag = '{r}',
): Promise<string> {
  const random = seededRandom(SEED ^ Math.imul(round + 1, 0x9e3779b1))
  const requests = [...Array.from({length: COMMANDS_PER_ROUND}, () => make(random)), ...inventory()].map((args) =>
    args.map((arg) => arg.replace('{r}', tag)),
  )
  const hello = round % 2 === 1
  const [want, got] = await Promise.all([repliesOf(a, requests, hello), repliesOf(b, requests, hello)])
  const at = got.findIndex((text, i) => text !== want[i])
  if (at === -1) return ''
  const history = requests
    .slice(0, at + 1)
    .map(shown)
    .join('\n')
  return `seed ${SEED}, round ${round}, RESP${hello ? 3 : 2}:\n${history}\nwant ${JSON.stringify(want[at])}\ngot  ${JSON.stringify(got[at])}`
}
