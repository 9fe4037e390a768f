/** The commands that change data, as a real server documents them, so that options which kv lacks occur too. */
import {Connection} from '../../../src/client/connection/connection.ts'
import {replyEntries, replyText, type Reply} from '../../../src/client/protocol/reply.ts'
import type {ArgumentSpec} from '../../../src/core/execution/command/command.ts'
import type {Documented} from '../../support/table-commands.ts'

const GROUPS = /^(string|bitmap|list|set|sorted-set|hash|stream|hyperloglog|geo|generic)$/
/** They need another server or a payload, or are for the server's own tests. */
const LEFT_OUT = /^(migrate|restore|restore-asking|pfdebug)$/

function fieldsOf(reply: Reply | undefined): Map<string, Reply> {
  return new Map((replyEntries(reply ?? null) ?? []).map(([name, value]) => [replyText(name)!, value]))
}

function argumentsOf(reply: Reply | undefined): ArgumentSpec[] {
  return ((reply ?? []) as Reply[]).map(fieldsOf).map((fields) => {
    const flags = ((fields.get('flags') ?? []) as Reply[]).map(replyText)
    const [name, type, token] = ['name', 'type', 'token'].map((field) => replyText(fields.get(field)))
    const [optional, multiple, multipleToken] = ['optional', 'multiple', 'multiple_token'].map((one) =>
      flags.includes(one),
    )
    return {
      name,
      type,
      token,
      optional,
      multiple,
      multipleToken,
      args: argumentsOf(fields.get('arguments')),
    } as ArgumentSpec
  })
}

export async function writesOf(port: number): Promise<Documented[]> {
  const connection = await Connection.connect({host: '127.0.0.1', port}, {resp: 2})
  const [docs, writes] = await Promise.all([
    connection.call(['COMMAND', 'DOCS']),
    connection.call(['ACL', 'CAT', 'write']),
  ]).finally(() => connection.close())
  const names = new Set(['pfcount', ...(writes as Reply[]).map(replyText)])
  const flat = (all: Reply | undefined): Documented[] =>
    [...fieldsOf(all)].flatMap(([fullName, doc]) => {
      const fields = fieldsOf(doc)
      const isWanted = names.has(fullName) && GROUPS.test(replyText(fields.get('group'))!) && !LEFT_OUT.test(fullName)
      const own = isWanted ? [{fullName, spec: {args: argumentsOf(fields.get('arguments'))}}] : []
      return [...own, ...flat(fields.get('subcommands'))]
    })
  return flat(docs).sort((a, b) => (a.fullName < b.fullName ? -1 : 1))
}
