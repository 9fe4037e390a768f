import {Args, Flags} from '@oclif/core'
import {formatAddress, type Address} from '../src/base/address.ts'
import {utf8Text} from '../src/base/saved-text.ts'
import {pinnedArgs, waitingCommand} from '../src/client/commands/command.ts'
import {isError, type Reply} from '../src/client/protocol/reply.ts'
import {ReplyError} from '../src/client/errors.ts'
import {askAllMasters, isAboutAllKeys} from '../src/cli/exec/all-keys.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {dataTarget, isWideFlush, refuseWideFlush} from '../src/cli/connection/data-target.ts'
import {refuseEndlessCommand} from '../src/cli/exec/streaming-commands.ts'
import {amountOf, connectFlags, databaseFlags} from '../src/cli/framework/flags.ts'
import {formatReply, jsonReply, pairedScores, rawReply} from '../src/cli/output/format-reply.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {confirmOnTerminal} from '../src/cli/input/confirm.ts'
import {readStdin} from '../src/cli/input/stdin.ts'
import {evalRequest} from '../src/cli/exec/script-file.ts'
import {KvError} from '../src/errors.ts'
import {Router, type RoutedReply} from '../src/client/routing/router.ts'
import type {Argument} from '../src/client/protocol/encoder.ts'

export default class Exec extends BaseCommand {
  static override summary = 'Send one data command to the cluster.'
  static override description = prose`
    Sends the command to the node you name, and follows redirects to the node that has the key. DBSIZE, KEYS, SCAN,
    RANDOMKEY, FLUSHALL and FLUSHDB cover the whole cluster, and SAVE and BGSAVE go to every master. To ask a single
    node, use the console: on NODE DBSIZE.

    Without --db, those commands cover the keys of all databases, except that FLUSHDB empties only database 0 and the
    keys of the cluster port; on a terminal, kv asks first.

    Put kv's flags before the data command. Everything after it is sent as data. If that includes one of the flags
    below, kv warns, or asks on a terminal; a -- before the data command turns that off.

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
    {description: 'Any keys of a database:', command: '<%= config.bin %> exec --db 0 MSET a 1 b 2'},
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
    ...databaseFlags,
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
    const {args, flags} = await this.parse(Exec)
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
    const target = await dataTarget(flags)
    const {seeds, access, db} = target
    await refuseWideFlush(target, words[0]!)
    // If the check fails, as for a user who may not ask for the cluster's state, the request itself may still work.
    if (await isWideFlush(target, words[0]!).catch(() => false)) {
      this.note('Without --db, FLUSHDB deletes the keys of the cluster port too. For only database 0, add --db 0.')
      await confirmOnTerminal(false)
    }
    const client = Router.forTool(seeds, {...access, db, replyTimeoutMs})
    const {reply: answer, from} = await reachableSeed(client, seeds)
      .then((seed) => (isAboutAllKeys(words[0]!) ? askCluster(client, seed, request) : askOwner(client, seed, request)))
      .catch((error: unknown) => {
        client.cut()
        throw error
      })
    await client.close()
    if (isError(answer)) throw new ReplyError(answer.text)
    const reply = pairedScores(words, answer)
    if (this.jsonEnabled()) return {reply: jsonReply(reply), node: formatAddress(from)}
    const isRaw = flags.exact || (flags.raw ?? !process.stdout.isTTY)
    const text = isRaw ? rawReply(reply) : Buffer.from(await this.#show(words, reply))
    process.stdout.write(flags.exact ? text : Buffer.concat([text, Buffer.from('\n')]))
    // Warn now: an added newline can damage a binary file, and in an archive that shows only much later.
    if (isRaw && !flags.exact && process.stderr.isTTY && Buffer.isBuffer(reply) && utf8Text(reply) === null)
      this.note('A newline was added after these bytes; --exact leaves it out.')
    return undefined
  }

  async #show(words: readonly string[], reply: Reply): Promise<string> {
    // Imported lazily, so that scripts, which get raw bytes, do not load the code for tables.
    const {showResults, showStream} = await import('../src/repl/show.ts')
    const screen = {style: this.style, columns: process.stdout.columns || Infinity}
    return showResults(words, reply, screen) ?? showStream(words, reply, screen) ?? formatReply(reply)
  }
}

/** Errors: that of the first seed, if none can be reached. */
async function reachableSeed(client: Router, seeds: readonly Address[]): Promise<Address> {
  let firstError: unknown
  for (const seed of seeds) {
    try {
      await client.connectionTo(seed)
      return seed
    } catch (error) {
      firstError ??= error
    }
  }
  throw firstError
}

/**
 * A blocking request is sent again when its key moves, so its arguments are pinned to keep their meaning. Errors: those
 * of any request.
 */
async function askOwner(client: Router, seed: Address, request: readonly Argument[]): Promise<RoutedReply> {
  const waiting = waitingCommand(request)
  if (!waiting) return client.sendTo(seed, request)
  const pinned = await pinnedArgs(waiting, async ({args, convert}) => {
    const {reply, from} = await client.sendTo(seed, args)
    if (isError(reply)) throw new ReplyError(reply.text)
    return convert(reply, await client.connectionTo(from))
  })
  return client.sendTo(seed, pinned)
}

/** The reply timeout. A blocking command such as BLPOP adds its own timeout to the usual one. 0: no limit. */
function patienceMs(request: readonly Argument[], timeoutMs: number): number {
  const ms = timeoutMs + (waitingCommand(request)?.wait?.ms ?? 0)
  return timeoutMs === 0 || ms > 2 ** 30 ? 0 : ms
}

/** Errors: those of any request; E_PARTIAL. */
async function askCluster(client: Router, seed: Address, request: readonly Argument[]): Promise<RoutedReply> {
  // If the server does not list its masters, only it is asked.
  await client.refresh().catch(() => undefined)
  const addresses = client.map.masters
  if (addresses.length < 2) return client.sendTo(seed, request)
  const ask = async (address: Address, words: readonly Argument[]): Promise<Reply> =>
    (await client.sendTo(address, words)).reply
  return {reply: await askAllMasters(request, {addresses, ask}), from: seed}
}
