/** Random redis.conf and ACL files, and what each login may do on a server that runs with them. */
import {rawConnection, type Arg} from '../../support/raw-connection.ts'
import type {Random} from '../../support/random.ts'

const PASSWORDS = ['one', 'two']
const USERS = ['default', 'app']
const LOGINS = [[], ...USERS.flatMap((user) => [...PASSWORDS, 'wrong'].map((password) => [user, password]))]
const LARGE = Buffer.alloc(1_500_000)
const REQUESTS: readonly (readonly Arg[])[] = [
  ...['GET app:1', 'SET app:1 v', 'SET other v', 'KEYS *', 'FLUSHALL', 'DEBUG SLEEP 0', 'CONFIG GET port'],
  ...['PUBLISH news 1', 'SETRANGE app:2 1500000 v', "EVAL return(redis.call('keys','*')) 0", 'SAVE'],
]
  .map((line): Arg[] => line.split(' '))
  .concat([
    ['SET', 'app:3', LARGE],
    ['RPUSH', 'app:4', ...Array.from({length: 30}, () => LARGE.subarray(0, 100_000))],
  ])

/** The user with which `kv migrate` logs in. */
export const MOVER = 'user mover on >moving ~* &* +@all'

function userLine(random: Random, name: string): string {
  const choices = [
    ['on', 'on', 'on', 'off'],
    ['nopass', '>one', '>two', '>one >two'],
    ['~*', '~*', '~app:*', '%R~*'],
    ['&*', 'resetchannels'],
    ['+@all', '+@all', '+@all -@dangerous', '+@read +@connection', '+@all -config'],
  ]
  return ['user', name, ...choices.map((words) => random.pick(words))].join(' ')
}

/** By file name. `more`: lines of users that every file has. */
export function randomFiles(random: Random, ...more: string[]): Record<string, string> {
  const users = [...USERS.filter(() => random.chance(0.5)).map((name) => userLine(random, name)), ...more]
  const hasAclFile = random.chance(0.5)
  const directives = [
    [0.4, `requirepass ${random.pick(PASSWORDS)}`],
    [0.4, `enable-debug-command ${random.pick(['yes', 'yes', 'no', 'local'])}`],
    [0.3, `rename-command ${random.pick(['FLUSHALL', 'KEYS', 'SAVE', 'EVAL'])} ""`],
    [0.05, random.pick(['rename-command CONFIG ""', 'rename-command FLUSHALL secret'])],
    [0.3, 'proto-max-bulk-len 1mb'],
    [0.3, 'client-query-buffer-limit 1mb'],
  ] as const
  const lines = directives.flatMap(([chance, line]) => (random.chance(chance) ? [line] : []))
  const conf = ['bind 127.0.0.1', 'dir @', 'save ""', ...lines, ...(hasAclFile ? ['aclfile @/users.acl'] : users)]
  return {'redis.conf': `${conf.join('\n')}\n`, 'users.acl': hasAclFile ? `${users.join('\n')}\n` : ''}
}

async function isAllowed(port: number, login: readonly string[], request: readonly Arg[]): Promise<boolean> {
  const connection = await rawConnection(port)
  try {
    if (login.length > 0 && (await connection.call('AUTH', ...login)).startsWith('-')) return false
    return !(await connection.call(...request).catch(() => '-closed')).startsWith('-')
  } finally {
    connection.close()
  }
}

/** The logins and requests that this port accepts, in words. */
export async function allowedAt(port: number): Promise<string[]> {
  const allowed: string[] = []
  for (const login of LOGINS) {
    for (const request of REQUESTS)
      if (await isAllowed(port, login, request)) allowed.push(`${login.join(':')} ${request.slice(0, 2).join(' ')}`)
  }
  return allowed
}

export const PROBES = LOGINS.length * REQUESTS.length

/** What these ports of kv accept and Redis does not. */
export async function gainsAt(ports: readonly number[], ofRedis: readonly string[]): Promise<string[]> {
  const gains: string[] = []
  for (const port of ports) gains.push(...(await allowedAt(port)).filter((one) => !ofRedis.includes(one)))
  return gains
}
