/**
 * Turns a client's bytes into queued requests. It also handles the cases that need no node: CLIENT REPLY, QUIT,
 * protocol errors, and the commands that the proxy refuses. CLIENT REPLY never reaches a node, because the proxy needs
 * every reply to know what has run.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {crc32} from 'node:zlib'
import {SHARED_READ_BYTES} from '../../constants.ts'
import {putBackFor} from '../../protocol/put-back.ts'
import {releaseRequest, type Request} from '../../resp/request.ts'
import {BAD, COMPLETE, RequestDecoder} from '../../resp/request-decoder.ts'
import {UNKNOWN_COMMAND, commandOf, findBuckets, isBlocking, type KnownCommand} from '../commands/kinds.ts'
import {OK, PING, SPOILER, errorReply} from './replies.ts'
import {QueuedRequest, type RequestQueue} from './request-queue.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {Counts} from '../host.ts'
import type {ReplyMode} from './reply-mode.ts'

const STAR = 42
const LETTER_G = 103
/** An argument is truncated to this length when it is compared with a keyword or quoted in an error. */
const WORD_BYTES_MAX = 128
const NOTHING = Buffer.alloc(0)

export class Intake {
  isStopped = false
  readonly #counts: Counts
  readonly #queue: RequestQueue
  readonly #decoder = new RequestDecoder()
  readonly #replyMode: ReplyMode
  /** True if the last MULTI that was read has no EXEC yet. The node may have refused that MULTI. */
  #isInMulti = false
  #isInline = false

  constructor(queue: RequestQueue, replyMode: ReplyMode, counts: Counts) {
    this.#replyMode = replyMode
    this.#counts = counts
    this.#queue = queue
  }

  /** The buffered bytes of an incomplete request. */
  get heldBytes(): number {
    return this.#decoder.heldBytes
  }

  read(bytes: Buffer, length: number): void {
    const decoder = this.#decoder
    for (let at = 0; at < length && !this.isStopped; at = decoder.used) {
      if (decoder.heldBytes === 0) this.#isInline = bytes[at] !== STAR
      const result = decoder.next(bytes, at, length)
      if (result === BAD) this.end(errorReply(`ERR ${decoder.error}`))
      else if (result === COMPLETE && decoder.request.argc > 0) this.#take(decoder.request, bytes, at)
    }
    // Do not release an incomplete request, which still needs the offsets of its arguments.
    if (decoder.heldBytes === 0) releaseRequest(decoder.request)
  }

  /** Stops accepting requests, and drops an incomplete one. */
  stop(): void {
    this.isStopped = true
    this.#decoder.dropHeld()
  }

  /** Stops accepting requests. After the earlier ones are answered, the client gets `words` and is disconnected. */
  end(words: Buffer): void {
    if (this.isStopped) return
    this.stop()
    const last = this.#addOwn(NOTHING, words)
    last.kind = 'quit'
  }

  #take(request: Request, bytes: Buffer, at: number): void {
    const command = commandOf(request)
    this.#counts.requests++
    if (command.kind === 'quit') return this.end(OK)
    // Close on HTTP, as Redis does: a browser can be tricked into sending a request here with commands in its body.
    if (command === UNKNOWN_COMMAND && /^(POST|HOST:)$/i.test(wordAt(request, 0))) return this.end(NOTHING)
    if (command.name === 'client|reply' && request.argc === 3) return this.#setReplyMode(command, request)
    if (command.kind === 'refused') return void this.#addOwn(SPOILER, refusalOf(command, request))
    const queued = this.#add(command, request, bytes, at)
    findBuckets(command, request, queued)
    if (command.isScript && queued.bucket >= 0)
      queued.scriptHash = crc32(request.buf.subarray(request.off[1], request.off[1]! + request.len[1]!))
    if (command.kind !== 'read') this.#refine(queued, request)
  }

  #add(command: KnownCommand, request: Request, bytes: Buffer, at: number): QueuedRequest {
    const {buf, argc, off, len} = request
    if (this.#isInline) {
      const args = off.slice(0, argc).map((from, i) => buf.subarray(from, from + len[i]!))
      return this.#queue.add(new QueuedRequest(command, encodeRequest(args)))
    }
    if (buf === bytes) return this.#queue.addCopy(command, bytes, at, this.#decoder.used)
    // The request arrived in several reads, so it has a buffer of its own, which the decoder does not reuse.
    const end = off[argc - 1]! + len[argc - 1]! + 2
    if (end < SHARED_READ_BYTES) return this.#queue.addCopy(command, buf, 0, end)
    return this.#queue.add(new QueuedRequest(command, buf, 0, end))
  }

  /** Queues a request that the proxy answers itself. The node gets a stand-in, so that the replies stay in order. */
  #addOwn(standIn: Buffer, reply: Buffer, command = UNKNOWN_COMMAND): QueuedRequest {
    const queued = new QueuedRequest(command, standIn)
    queued.kind = 'harmless'
    queued.ownReply = reply
    return this.#queue.add(queued)
  }

  /** Sets the request's properties that depend on its arguments. */
  #refine(queued: QueuedRequest, request: Request): void {
    const {kind, name} = queued.command
    if (kind === 'write') {
      const hasOneBucket = queued.bucket >= 0 && !queued.crosses
      queued.mayJoinBundle = queued.command.hasShortReply && hasOneBucket && !(name === 'set' && mayGet(request))
      if (name === 'copy' && hasWord(request, 3, 'DB')) queued.kind = 'unrepeatable'
    } else if (kind === 'setting' || kind === 'subscribe') queued.words = wordsOf(request)
    else if (isBlocking(kind)) {
      queued.mayWait = !name.startsWith('xread') || hasWord(request, 1, 'BLOCK')
      queued.putBack = putBackFor(name, name === 'blmpop' ? wordAt(request, 3 + Number(wordAt(request, 2))) : '')
    } else if (kind === 'exec') this.#isInMulti = false
    else if (kind === 'multi' || kind === 'discard' || kind === 'reset') {
      if (request.argc > 1) queued.kind = 'harmless'
      else this.#isInMulti = kind === 'multi'
    }
  }

  #setReplyMode(command: KnownCommand, request: Request): void {
    const mode = wordAt(request, 2).toLowerCase()
    const tail = this.#queue.last
    if (mode !== 'on' && mode !== 'off' && mode !== 'skip') this.#addOwn(PING, errorReply('ERR syntax error'), command)
    else if (mode === 'on' || this.#isInMulti || tail?.nextMode)
      this.#addOwn(PING, mode === 'on' ? OK : NOTHING, command).nextMode = mode
    // Avoid a stand-in here: it would end the batch, so SKIP before each write would cost a round trip.
    else if (tail === null) this.#replyMode.set(mode)
    else tail.nextMode = mode
  }
}

/** Returns argument `i` as text, or '' if there is no such argument. */
function wordAt({argc, buf, off, len}: Request, i: number): string {
  if (!Number.isInteger(i) || i < 0 || i >= argc) return ''
  return buf.toString('latin1', off[i], off[i]! + Math.min(len[i]!, WORD_BYTES_MAX))
}

function wordsOf({argc, buf, off, len}: Request): string[] {
  return off.slice(0, argc).map((from, i) => buf.toString('latin1', from, from + Math.min(len[i]!, SHARED_READ_BYTES)))
}

function mayGet({argc, buf, off}: Request): boolean {
  for (let i = 3; i < argc; i++) if ((buf[off[i]!]! | 32) === LETTER_G) return true
  return false
}

function hasWord(request: Request, first: number, word: string): boolean {
  for (let i = first; i < request.argc; i++) if (wordAt(request, i).toUpperCase() === word) return true
  return false
}

/** Builds the error for a refused command. Clients that probe for a command expect Redis' error for an unknown one. */
function refusalOf({name}: KnownCommand, request: Request): Buffer {
  const typed = wordAt(request, 0)
  if (name.startsWith('client|')) return errorReply(`ERR unknown subcommand '${wordAt(request, 1)}'. Try CLIENT HELP.`)
  if (!name.startsWith('kvbatch'))
    return errorReply(`ERR kv proxy does not relay ${name.toUpperCase()}: connect to a node instead`)
  const args = request.argc > 1 ? `'${wordAt(request, 1)}' ` : ''
  return errorReply(`ERR unknown command '${typed}', with args beginning with: ${args}`)
}
