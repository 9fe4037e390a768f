/**
 * Random users and random requests, judged by kv and by redis-server. kv has the words of 7.2; those of an older server
 * are translated, so with a newer one first on the PATH they are compared as they are.
 *
 * @module-tag ci
 * @module-tag scaled
 */
import {expect, onTestFinished, test} from 'vitest'
import {ALL_COMMANDS} from '../../../src/core/commands/all.ts'
import {CATEGORIES} from '../../../src/core/execution/command/categories.ts'
import {CommandTable} from '../../../src/core/execution/command/command-table.ts'
import {plain, type Plain} from '../../core/server-support.ts'
import {connectTo, liveNode, pipeline} from '../../node/live-node.ts'
import {needsPrograms} from '../../support/programs.ts'
import {runSeed, seededRandom, type Random} from '../../support/random.ts'
import {startRedis} from '../../support/redis.ts'
import {parseReply} from '../../support/resp-split.ts'
import {rounds} from '../../support/scale.ts'
import {MODULES} from '../../../src/base/modules.ts'
import type {Command} from '../../../src/core/execution/command/command.ts'
import type {RawConnection} from '../../support/raw-connection.ts'

/** The compared server has no modules. */
const SHARED_CATEGORIES = CATEGORIES.filter((name) => !MODULES.some(({group}) => group === name))

const USERS = rounds(100, 400)
const REQUESTS = 300
const NAMES = ['a', 'ab', 'abc', 'b', 'b:1', 'b:2', 'c*', '{a}b', 'get', 'streams']
const PATTERNS = ['a*', 'ab*', 'a', 'b:?', 'b:[1]', '*b', '*c*', 'c\\*', 'c*', '{a}*', '[a-b]*', 'get']
const OPTIONS: Readonly<Record<string, readonly string[]>> = {
  set: ['', 'GET', 'NX', 'EX 1 get'],
  bitfield: ['', 'GET u8 0', 'SET u8 0 1', 'GET u8 0 INCRBY u8 0 1', 'OVERFLOW SAT GET u8 0'],
  // Without a source Redis 7.0 finds no key at all, and lets anybody write.
  pfmerge: ['$', '$ $'],
  sort: ['', 'STORE $', 'LIMIT 0 1 STORE $'],
  georadius: ['', 'STORE $', 'STOREDIST $'],
  georadiusbymember: ['', 'STORE $'],
}
const BAD_RULES = ['x', '+nope', '-@nope', '#12', '%~a', '%X~a', '-get|a', '+config|get|a', '+get|', '(+get', '(on)']
const OLD_WORDS: readonly (readonly [RegExp, string])[] = [
  // It may be a password.
  [/'#12'/, "'#(redacted)'"],
  [/^This user has no/, 'User u has no'],
  [/this user has no permissions to run/, 'User u has no permissions to run'],
  [
    /this user has no permissions to access one of the (key|channel)s used as arguments/,
    'No permissions to access a $1',
  ],
]

async function send(to: RawConnection, requests: readonly (readonly string[])[]): Promise<Plain[]> {
  return (await pipeline(to, requests)).map((reply) => {
    const value = plain(parseReply(Buffer.from(reply, 'latin1')))
    return typeof value === 'string' ? OLD_WORDS.reduce((text, words) => text.replace(...words), value) : value
  })
}

async function both(): Promise<{ports: readonly number[]; admins: RawConnection[]; commands: readonly Command[]}> {
  needsPrograms('redis-server')
  const redis = await startRedis({config: {'cluster-enabled': 'no'}})
  onTestFinished(() => redis.stop())
  const ports = [(await liveNode({standalonePort: 0})).standalone!.port, redis.port]
  const admins = await Promise.all(ports.map(connectTo))
  const [known] = (await send(admins[1]!, [['COMMAND', 'LIST']])) as string[][]
  // DEBUG has no subcommands there; the others have other categories or arguments since 7.0.
  const commands = new CommandTable(ALL_COMMANDS).all.filter(
    ({fullName, spec}) =>
      known!.includes(fullName) &&
      !/^(debug|wait|command.getkeys.*)$/.test(fullName) &&
      !/^(7\.[2-9]|[89])/.test(spec.since),
  )
  return {ports, admins, commands}
}

function selectorRules(random: Random, commands: readonly Command[]): string[] {
  const sign = (): string => (random.chance(0.6) ? '+' : '-')
  const kinds: readonly (() => string)[] = [
    ...Array<() => string>(4).fill(
      () => `${sign()}@${random.pick([...SHARED_CATEGORIES, 'all', 'read', 'write', 'fast'])}`,
    ),
    ...Array<() => string>(2).fill(() => sign() + random.pick(commands).fullName),
    ...Array<() => string>(4).fill(() => random.pick(['~', '~', '%R~', '%W~', '%rw~']) + random.pick(PATTERNS)),
    () => `&${random.pick(PATTERNS)}`,
    () =>
      random.pick([
        'allkeys',
        'resetkeys',
        'allchannels',
        'resetchannels',
        'allcommands',
        '%R~*',
        '+select|1',
        '+get|a',
      ]),
  ]
  return [
    ...(random.chance(0.5) ? ['+@all'] : []),
    ...Array.from({length: random.below(10)}, () => random.pick(kinds)()),
  ]
}

function rulesOf(random: Random, commands: readonly Command[]): string[] {
  const selectors = Array.from({length: random.below(3)}, () => `(${selectorRules(random, commands).join(' ')})`)
  const bad = random.chance(0.1) ? [random.pick(BAD_RULES)] : []
  return [
    'on',
    '>pw',
    ...selectorRules(random, commands),
    ...selectors.flatMap((one) => (random.chance(0.5) ? one : one.split(' '))),
    ...bad,
  ]
}

function requestOf(
  random: Random,
  {fullName, arity, countAt, after, keyStep, lastKey, subcommands}: Command,
): string[] {
  const name = (): string => random.pick(NAMES)
  const words = fullName.split('|')
  if (after !== '') {
    const keys = Array.from({length: 1 + random.below(2)}, name)
    return [...words, ...(fullName === 'xread' ? [] : ['GROUP', 'g', 'c']), after, ...keys, ...keys.map(() => '0')]
  }
  if (countAt > 0) {
    const keys = Array.from({length: 1 + random.below(3)}, name)
    while (words.length < countAt) words.push(name())
    words.push(String(keys.length), ...keys)
  }
  while (words.length < Math.abs(arity) && !subcommands)
    words.push(fullName === 'select' ? String(random.below(2)) : name())
  const options = OPTIONS[fullName]
  if (options)
    return [
      ...words,
      ...random
        .pick(options)
        .split(' ')
        .filter(Boolean)
        .map((word) => (word === '$' ? name() : word)),
    ]
  const takesMore = arity < 0 && (lastKey < 0 || fullName.includes('subscribe')) && random.chance(0.5)
  return takesMore ? [...words, ...Array.from({length: Math.max(1, keyStep)}, name)] : words
}

test('every command is in the categories that it has there', async () => {
  const {admins, commands} = await both()
  const names = new Set(commands.map(({fullName}) => fullName))
  const [ours, theirs] = await Promise.all(
    admins.map((one) =>
      send(
        one,
        SHARED_CATEGORIES.map((name) => ['ACL', 'CAT', name]),
      ),
    ),
  )
  const common = (lists: Plain[]): unknown =>
    lists.map((list, i) => [SHARED_CATEGORIES[i], (list as string[]).filter((name) => names.has(name)).sort()])
  expect(common(ours!)).toEqual(common(theirs!))
})

test(`${USERS * REQUESTS} requests of random users are allowed and refused alike, in the same words`, async () => {
  const {ports, admins, commands} = await both()
  const random = seededRandom(runSeed())
  const withArguments = commands.filter(
    ({firstKey, fullName}) => firstKey > 0 || /publish|subscribe|select/.test(fullName),
  )
  const users = await Promise.all(ports.map(connectTo))
  const counts = new Map<string, number>()
  for (let round = 0; round < USERS; round++) {
    // Every second one changes the user of the round before.
    const rules = [...(round % 2 === 0 ? ['reset'] : []), ...rulesOf(random, commands)]
    const requests = Array.from({length: REQUESTS}, () =>
      requestOf(random, random.pick(random.chance(0.7) ? withArguments : commands)),
    )
    const asked = [
      ['ACL', 'SETUSER', 'u', 'on', '>pw'],
      ['ACL', 'SETUSER', 'u', ...rules],
      ...requests.map((one) => ['ACL', 'DRYRUN', 'u', ...one]),
    ]
    const [ours, theirs] = await Promise.all(admins.map((admin) => send(admin, asked)))
    const differing = asked.flatMap((one, i) =>
      ours![i] === theirs![i] ? [] : [[one.join(' '), ours![i], theirs![i]]],
    )
    expect(differing, rules.join(' ')).toEqual([])
    for (const reply of ours!.slice(2)) {
      const kind = /(command|key|channel|OK)$/.exec(String(reply))?.[1] ?? 'other'
      counts.set(kind, (counts.get(kind) ?? 0) + 1)
    }
    const denied = requests
      .filter((_, i) => /^User u(?!.*cluster\|(slots|myid))/.test(String(ours![i + 2])))
      .slice(0, 30)
    const [said, saidThere] = await Promise.all(users.map((user) => send(user, [['AUTH', 'u', 'pw'], ...denied])))
    expect(said, rules.join(' ')).toEqual(saidThere)
  }
  for (const kind of ['OK', 'command', 'key', 'channel'])
    expect(counts.get(kind), kind).toBeGreaterThan(rounds(125, 500))
}, 180_000)
