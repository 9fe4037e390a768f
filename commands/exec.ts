import {isUtf8} from 'node:buffer'
import {Args, Flags} from '@oclif/core'
import {formatAddress} from '../src/base/address.ts'
import {waitingCommand} from '../src/client/commands/command.ts'
import {isError, type Reply} from '../src/client/protocol/reply.ts'
import {ReplyError} from '../src/client/errors.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {typedTarget} from '../src/cli/connection/data-target.ts'
import {requestOf} from '../src/cli/exec/session/request.ts'
import {Session} from '../src/cli/exec/session/session.ts'
import {refuseEndlessCommand} from '../src/cli/exec/streaming-commands.ts'
import {amountOf, connectFlags, keyChoiceFlags} from '../src/cli/framework/flags.ts'
import {formatReply, jsonReply, pairedScores, rawReply} from '../src/cli/output/format-reply.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {readStdin} from '../src/cli/input/stdin.ts'
import {evalRequest} from '../src/cli/exec/script-file.ts'
import {KvError} from '../src/errors.ts'
import type {Argument} from '../src/resp/request-encoder.ts'

export default class Exec extends BaseCommand {
  static override summary = 'Send one data command to the cluster.'
  static override description = prose`
    The cluster looks like one Redis server, whether you name a cluster port, a standalone port or a proxy. Keys are
    those of database 0, or of --db. Without --db on a cluster port, kv also finds the keys that cluster clients have
    written, and stored names such as {3}foo.

    DBSIZE, KEYS, SCAN and FLUSHDB cover only that database. CONFIG SET changes all nodes, except for on-stop. SAVE and
    BGSAVE go to every master. INFO, CLIENT and SLOWLOG describe one node if --node names its cluster port.

    Put kv's flags before the data command. Everything after it is data. If that includes one of the flags below, kv
    asks on a terminal. In a script it warns, or refuses if the flag would choose the node or the keys. A -- before the
    data command turns that off.

    On a terminal, replies are shown with their types, as in redis-cli, and streams and search results as tables. A
    pipe gets the raw bytes. An error reply goes to stderr, and the command exits 1.

    -x reads the last argument from stdin, byte for byte. Use it for large, secret or binary values. A lone "-" is an
    ordinary argument. --exact prints a value byte for byte, without the newline that a pipe or file otherwise gets
    after each reply.

    --eval runs a Lua script instead of a command. List its keys, then a lone comma, then its arguments.
  `
  static override usage = 'exec [-n host:port] [-x] [--json] COMMAND [ARG...]'
  static override examples = [
    '<%= config.bin %> exec SET greeting "hello, world"',
    '<%= config.bin %> exec --json HGETALL user:1',
    {description: 'A value from a file:', command: '<%= config.bin %> exec -x SET photo < photo.jpg'},
    {description: 'And back, byte for byte:', command: '<%= config.bin %> exec --exact GET photo > photo.jpg'},
    {
      description: 'A script with one key and one argument:',
      command: '<%= config.bin %> exec --eval limit.lua visits , 100',
    },
    {description: 'Another database:', command: '<%= config.bin %> exec --db 3 MSET a 1 b 2'},
    {description: 'Another node:', command: '<%= config.bin %> exec -n 10.0.0.7:7379 INFO memory'},
  ]
  static override args = {
    command: Args.string({
      multiple: true,
      ignoreStdin: true,
      description: 'The data command and its arguments.',
    }),
  }
  static override flags = {
    ...connectFlags,
    ...keyChoiceFlags,
    'this-node': Flags.boolean({
      exclusive: ['db'],
      description: "Send the command to this node's cluster port and to no other, as for CONFIG SET or DBSIZE.",
    }),
    eval: Flags.string({helpValue: 'file', description: 'Run the Lua script in this file.'}),
    stdin: Flags.boolean({char: 'x', description: 'Read the last argument from stdin.'}),
    raw: Flags.boolean({
      allowNo: true,
      description: 'Print raw bytes instead of typed replies. Default: raw, except on a terminal.',
    }),
    exact: Flags.boolean({exclusive: ['json'], description: 'Print raw bytes with no trailing newline.'}),
    timeout: Flags.string({
      default: '10s',
      helpValue: 'time',
      description: 'How long to wait for the reply; 0 = no limit.',
    }),
  }

  async run(): Promise<unknown> {
    const {args, flags, metadata} = await this.parse(Exec)
    const given = args.command ?? []
    const words = flags.eval === undefined ? given : ['EVAL']
    if (words.length === 0)
      throw new KvError('E_USAGE', 'Missing argument COMMAND.', 'For example: kv exec GET greeting')
    refuseEndlessCommand(words)
    const request: (string | Buffer)[] =
      flags.eval === undefined
        ? [...given]
        : await evalRequest(
            flags.eval,
            given.map((word) => Buffer.from(word)),
          )
    if (flags.stdin) request.push(await readStdin())
    const replyTimeoutMs = patienceMs(request, amountOf('milliseconds', 'timeout', flags.timeout))
    const target = typedTarget(flags, metadata.flags['node']?.setFromDefault)
    const session = await Session.open(target, {replyTimeoutMs, retryMs: 0, note: (text) => this.note(text)})
    const sent = flags['this-node'] ? session.sendToHomeNode(requestOf(request)) : session.send(requestOf(request))
    const {reply: answer, from} = await sent.finally(() => session.cut())
    if (isError(answer)) throw new ReplyError(answer.text)
    const reply = pairedScores(words, answer)
    if (this.jsonEnabled()) return {reply: jsonReply(reply), node: formatAddress(from)}
    const isRaw = flags.exact || (flags.raw ?? !process.stdout.isTTY)
    const text = isRaw ? rawReply(reply) : Buffer.from(await this.#show(words, reply))
    process.stdout.write(flags.exact ? text : Buffer.concat([text, Buffer.from('\n')]))
    // Warn now: an added newline can damage a binary file, and in an archive that shows only much later.
    if (isRaw && !flags.exact && process.stderr.isTTY && Buffer.isBuffer(reply) && !isUtf8(reply))
      this.note('A newline was added after these bytes; --exact leaves it out.')
    return undefined
  }

  async #show(words: readonly string[], reply: Reply): Promise<string> {
    // Imported lazily, so that scripts, which get raw bytes, do not load the code for tables.
    const {showResults, showStream} = await import('../src/repl/show/show.ts')
    const screen = {style: this.style, columns: process.stdout.columns || Infinity}
    return showResults(words, reply, screen) ?? showStream(words, reply, screen) ?? formatReply(reply)
  }
}

/** The reply timeout. A blocking command such as BLPOP adds its own timeout to the usual one. 0: no limit. */
function patienceMs(request: readonly Argument[], timeoutMs: number): number {
  const ms = timeoutMs + (waitingCommand(request)?.wait?.ms ?? 0)
  return timeoutMs === 0 || ms > 2 ** 30 ? 0 : ms
}
