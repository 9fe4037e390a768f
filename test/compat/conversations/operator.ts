/** The test's own connection to a server or node. It looks at clients and data, and cleans up between conversations. */
import {plainReply, type PlainReply} from '../../support/plain-reply.ts'
import {
  encodeCommand,
  rawConnection,
  withConnection,
  type Arg,
  type RawConnection,
} from '../../support/raw-connection.ts'
import {parseReply} from '../../support/resp-split.ts'
import {waitFor} from '../../support/wait.ts'
import {textOf} from './frame.ts'
import type {Work} from './routes.ts'

/** Conversations change the user `default`, so the test and the proxy have a user of their own. */
export const OPERATOR = {user: 'operator', password: 'operator-password'} as const
export const DEFAULT_OUTPUT_LIMITS = 'normal 0 0 0 pubsub 32mb 8mb 60'

/** The fields of one line of CLIENT LIST. */
export type ClientInfo = Readonly<Record<string, string>>

const REPLY_MS = 60_000

const READS: Readonly<Record<string, (key: string) => Arg[]>> = {
  list: (key) => ['LRANGE', key, 0, -1],
  hash: (key) => ['HGETALL', key],
  set: (key) => ['SORT_RO', key, 'ALPHA'],
  zset: (key) => ['ZRANGE', key, 0, -1, 'WITHSCORES'],
  stream: (key) => ['XRANGE', key, '-', '+'],
}

/**
 * The request that gives `default` a password, or none. A restarted node forgets `requirepass`, and keeps its users.
 */
export function passwordChange(work: Work, password: string): string[] {
  if (work !== 'restarts') return ['CONFIG', 'SET', 'requirepass', password]
  return ['ACL', 'SETUSER', 'default', 'resetpass', password === '' ? 'nopass' : `>${password}`]
}

export class Operator {
  readonly port: number
  #connection: RawConnection | undefined

  constructor(port: number) {
    this.port = port
  }

  async createUser(): Promise<void> {
    const rules = ['on', `>${OPERATOR.password}`, '~*', '&*', '+@all']
    const reply = await withConnection(this.port, (one) => one.call('ACL', 'SETUSER', OPERATOR.user, ...rules))
    if (reply !== '+OK\r\n') throw new Error(`cannot create the test's user: ${reply}`)
  }

  /** Sends a pipeline that is safe to repeat. Throws an error reply. */
  async ask(...requests: (readonly Arg[])[]): Promise<PlainReply[]> {
    return (await this.#exchange(requests)).map((raw, i) => {
      const reply = plainReply(raw.toString('latin1'))
      if (reply instanceof Error) throw new Error(`the test's ${requests[i]!.slice(0, 3).join(' ')}: ${reply.message}`)
      return reply
    })
  }

  async clients(): Promise<ClientInfo[]> {
    const [list] = (await this.ask(['CLIENT', 'LIST'])) as [string]
    const fieldsOf = (line: string): string[][] => line.split(' ').map((field) => field.split('='))
    return list.split('\n').map((line) => Object.fromEntries(fieldsOf(line)) as ClientInfo)
  }

  async countExisting(database: number, keys: readonly string[]): Promise<number> {
    return Number((await this.ask(['SELECT', database], ['EXISTS', ...keys]))[1])
  }

  async keyCount(database: number): Promise<number> {
    return Number((await this.ask(['SELECT', database], ['DBSIZE']))[1])
  }

  async keys(database: number): Promise<string[]> {
    return ((await this.ask(['SELECT', database], ['KEYS', '*']))[1] as string[]).sort()
  }

  /** A line for each key, with its type, value and expiry time. */
  async data(database: number, keys: readonly string[]): Promise<string[]> {
    const select = ['SELECT', database]
    const types = (await this.ask(select, ...keys.map((key) => ['TYPE', key]))).slice(1) as string[]
    const reads = keys.flatMap((key, i) => [READS[types[i]!]?.(key) ?? ['GET', key], ['PEXPIRETIME', key]])
    const texts = (await this.#exchange([select, ...reads])).slice(1).map((raw) => textOf(parseReply(raw)))
    return keys.map((key, i) => `db${database} ${key}: ${types[i]} ${texts[2 * i]}, expiry ${texts[2 * i + 1]}`)
  }

  /** Undoes all that a conversation may have changed. Its clients must have closed their connections. */
  async cleanUp(work: Work): Promise<void> {
    const [users] = (await this.ask(['ACL', 'USERS'])) as [string[]]
    const settings = {timeout: '0', 'notify-keyspace-events': '', 'client-output-buffer-limit': DEFAULT_OUTPUT_LIMITS}
    await this.ask(
      ['CONFIG', 'SET', ...Object.entries(settings).flat()],
      passwordChange(work, ''),
      ...users.filter((user) => /^u\d/.test(user)).map((user) => ['ACL', 'DELUSER', user]),
    )
    await waitFor('the server drops the closed clients', async () =>
      (await this.clients()).every(({name}) => !/^c\d/.test(name ?? '')),
    )
    await this.ask(['FLUSHALL'])
  }

  close(): void {
    this.#connection?.close()
    this.#connection = undefined
  }

  async #exchange(requests: readonly (readonly Arg[])[]): Promise<Buffer[]> {
    const login = this.#connection === undefined ? [['AUTH', OPERATOR.user, OPERATOR.password]] : []
    const connection = (this.#connection ??= await rawConnection(this.port))
    connection.write(Buffer.concat([...login, ...requests].map(encodeCommand)))
    try {
      return (await connection.replies(login.length + requests.length, REPLY_MS)).slice(login.length)
    } catch (error) {
      // An idle timeout or a restart closes this connection too.
      const wasStale = connection.closed && login.length === 0
      this.close()
      if (wasStale) return this.#exchange(requests)
      throw error
    }
  }
}
