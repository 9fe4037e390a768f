/**
 * Runs a JSON command as a job. Its body reads drafts of the documents, plans its changes on them and writes its reply.
 * If the body throws a JsonError, that is the reply and nothing is stored. Otherwise all changes are stored together.
 */
import {isKeyTooLong} from '../shared/arguments.ts'
import {JSON_REPLY_BYTES_MAX} from '../../../constants.ts'
import {Meter} from '../../../json/meter.ts'
import {parsePath} from '../../../json/path/parse-path.ts'
import {PathFinder} from '../../../json/path/select.ts'
import {JsonError, JsonLimitError} from '../../../json/tokens.ts'
import {OWN_REQUEST_BYTES} from '../../../resp/request.ts'
import {ERR_WRONG_TYPE, ERR_NOT_INTEGER, type Context} from '../../execution/context.ts'
import {startSteps, type JobContext, type ReplyHead, type Steps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {EVENT_MODULE, EVENT_GENERIC} from '../../storage/changes/events.ts'
import {ERR_NO_KEY, OpenDocument, storeDocuments} from './open-document.ts'
import {compact, type Compact} from '../../../json/text/compact.ts'
import type {Edits} from '../../../json/edit/edits.ts'
import type {JsonText, JsonNode} from '../../../json/text/json-text.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Path} from '../../../json/path/path.ts'

/** A step is as much work as reading a few pieces, so tests with tiny pieces get tiny steps. */
const PIECE_BYTES_PER_STEP_COST = 40
const ROOT: Path = {isLegacy: true, segments: []}

export type JsonBody = (call: JsonCall) => Steps

export interface Matches {
  readonly text: JsonText
  readonly nodes: readonly JsonNode[]
}

/** Runs the body on the command's keys. `hidesOtherTypes`: a key of another type counts as missing. */
export function runJson(c: Context, body: JsonBody, hidesOtherTypes = false): void {
  const {command, request, types} = c
  const isReadOnly = command.spec.flags.includes('readonly')
  const keys: (LockedKey | null)[] = []
  for (let i = command.firstKey, last = command.lastKeyOf(request); i <= last; i += command.keyStep) {
    if (!isReadOnly && isKeyTooLong(c, i)) return
    const node = isReadOnly ? c.lookupRead(i) : c.lookup(i)
    const isDocument = node !== 0 && types.of(node) === types.documents
    if (node !== 0 && !isDocument && !hidesOtherTypes) return c.fail(ERR_WRONG_TYPE)
    if (node === 0 && deletesDocument(c)) c.missedDeletion(i)
    keys.push(isDocument || !isReadOnly ? new LockedKey(c, i) : null)
  }
  startSteps(c, {isReadOnly}, (job) => new JsonCall(c, job, keys).run(body))
}

function deletesDocument(c: Context): boolean {
  const {fullName} = c.command
  return (fullName === 'json.del' || fullName === 'json.forget') && (c.argc === 2 || c.is(2, '$') || c.is(2, '.'))
}

export class JsonCall {
  /** All arguments, the command's name first. */
  readonly args: Buffer[] = []
  readonly job: JobContext
  readonly meter: Meter
  readonly #keys: readonly (LockedKey | null)[]
  readonly #event: string
  readonly #finder = new PathFinder()
  /** Keyed by the name of the Redis key, because JSON.MSET may name a key twice. */
  readonly #documents = new Map<string, OpenDocument>()
  /** The document that the body opened last, and the only one that it may read. */
  #current: OpenDocument | null = null

  constructor(c: Context, job: JobContext, keys: readonly (LockedKey | null)[]) {
    const {argc, buf, off, len} = c.request
    for (let i = 0; i < argc; i++)
      this.args.push(len[i]! > OWN_REQUEST_BYTES ? buf.subarray(off[i], off[i]! + len[i]!) : c.copy(i))
    this.job = job
    this.meter = new Meter(c.types.documents.pieceBytes / PIECE_BYTES_PER_STEP_COST)
    this.#keys = keys
    this.#event = c.command.fullName === 'json.forget' ? 'json.del' : c.command.fullName
  }

  get out(): ReplyWriter {
    return this.job.out
  }

  *run(body: JsonBody): Steps<ReplyHead | void> {
    try {
      for (const cost of body(this)) {
        this.checkReply(0)
        yield cost
        this.#current?.findAgain()
      }
      // An earlier document of JSON.MSET may have expired meanwhile.
      if (this.#documents.size > 1) for (const document of this.#documents.values()) document.findAgain()
    } catch (error) {
      if (!(error instanceof JsonError)) throw error
      this.job.long.clear()
      return (out) => out.error(error.message)
    }
    this.job.spend(this.meter.take())
    const changed = [...this.#documents.values()].filter(({isChanged}) => isChanged)
    if (changed.length > 0) yield* storeDocuments(changed)
    for (const {key, isDeleted} of changed) {
      if (isDeleted) key.notify(EVENT_GENERIC, 'del')
      key.notify(EVENT_MODULE, this.#event)
    }
  }

  /** Throws if the reply is too large with this many more bytes. */
  checkReply(bytes: number): void {
    if (this.job.long.bytes + bytes > JSON_REPLY_BYTES_MAX)
      throw new JsonLimitError(
        `ERR the reply to a JSON command may have at most ${JSON_REPLY_BYTES_MAX / 2 ** 20} MB: use a narrower path`,
      )
  }

  /** The document of the command's n-th key. For a write it may be one that does not exist yet. */
  open(n = 0): OpenDocument {
    const key = this.#keys[n]!
    const name = this.#keys.length === 1 ? '' : key.change.key.toString('latin1')
    const document = this.#documents.get(name) ?? new OpenDocument(key, this.meter)
    if (!this.#documents.has(name)) this.#finder.allow(document.draft.text.index.bytes)
    this.#documents.set(name, document)
    document.findAgain()
    return (this.#current = document)
  }

  exists(n = 0): boolean {
    return this.#keys[n] !== null && this.open(n).draft.exists
  }

  /** Parses argument `i` as a path. If it is absent, returns the root as a legacy path. */
  path(i = 2): Path {
    if (i >= this.args.length) return ROOT
    this.meter.spend(1 + this.args[i]!.length / 4)
    return parsePath(this.args[i]!)
  }

  value(i: number): Steps<Compact> {
    this.#finder.allow(this.args[i]!.length)
    return compact(this.args[i]!, this.meter)
  }

  /** Not exact beyond 2^53. */
  integer(i: number, ifAbsent = 0): number {
    const text = this.args[i]?.toString('latin1', 0, 32) ?? `${ifAbsent}`
    if (!/^[-+]?\d{1,19}$/.test(text)) throw new JsonError(ERR_NOT_INTEGER)
    return Number(text)
  }

  /** The argument in upper case, for comparing it with an option's name. */
  word(i: number): string {
    return this.args[i]?.toString('latin1', 0, 32).toUpperCase() ?? ''
  }

  *matches({segments}: Pick<Path, 'segments'>, n = 0): Steps<Matches> {
    if (!this.exists(n)) throw new JsonError(ERR_NO_KEY)
    const {text} = this.#current!.draft
    return {text, nodes: yield* this.#finder.select(text, segments)}
  }

  /** Plans edits of the document that was opened last. */
  *apply(edits: Edits): Steps {
    if (!edits.isEmpty) yield* this.#current!.draft.apply(edits)
  }
}
