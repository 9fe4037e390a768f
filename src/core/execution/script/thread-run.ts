/**
 * The thread of a long script. It runs the script from the start, and asks the engine to execute each command
 * (thread-talk.ts).
 */
import {LimitError} from '../../../lua/runtime/budget.ts'
import {ensureMeterHeadroom} from '../../../lua/runtime/stack.ts'
import {ReplyTooLargeError, ReplyWriter} from '../../../resp/reply-writer.ts'
import {Interpreter} from './interpreter.ts'
import {Libraries} from './libraries.ts'
import {scriptProgram} from './program.ts'
import {Refusal} from './shebang.ts'
import * as talk from './thread-talk.ts'
import type {Request} from '../../../resp/request.ts'
import type {Host} from '../host.ts'
import type {Caller} from './interpreter.ts'
import type {CallServer} from './lua-calls.ts'
import type {Compiler, Program} from './program.ts'
import type {Message} from '../script-threads.ts'

const FIRST_KEY = 2

/** The thread's interface to the engine and the host. */
export interface ThreadPort extends Pick<Host, 'cpuMs'> {
  /** Sends a message and waits for the answer. */
  ask(kind: number, bytes?: Buffer): Message
  /** Called periodically with the steps so far. Throws a LimitError if the script has used too much memory. */
  meter(steps: number, comingBytes: number): void
}

/** Returns the last message for the engine. */
export function runInThread(message: Message, port: ThreadPort): readonly [kind: number, bytes: Buffer] {
  // Copy the message, because later answers overwrite its buffer.
  const request = talk.unpackRequest({...message, bytes: Buffer.from(message.bytes.subarray(0, message.length))})
  const text = (i: number): string => request.buf.toString('latin1', request.off[i], request.off[i]! + request.len[i]!)
  const start = JSON.parse(text(0)) as talk.Start
  const engine = new RemoteEngine(port, request, start.endsAtStray)
  const interpreter = new Interpreter(engine, engine, start.seed)
  const compiler: Compiler = {
    globals: interpreter.globals,
    compile: (...args) => interpreter.compile(...args),
    beginBudget: () => interpreter.beginBudget(engine.meter),
  }
  engine.out.proto = start.proto
  try {
    const program = programOf(start, text(1), compiler, engine)
    compiler.beginBudget()
    const isKept = interpreter.run(engine, program, FIRST_KEY, start.keyCount)
    return [!isKept ? talk.STRAYED : engine.hasFailed ? talk.FAILED : talk.RETURNED, engine.out.take()]
  } catch (error) {
    // V8 has limits of its own for strings, maps and buffers.
    if (error instanceof LimitError || error instanceof ReplyTooLargeError || error instanceof RangeError)
      return [talk.OUT_OF_MEMORY, Buffer.alloc(0)]
    if (!(error instanceof Refusal)) throw error
    engine.fail(error.message)
    return [talk.FAILED, engine.out.take()]
  }
}

function programOf({name, isFunction}: talk.Start, source: string, compiler: Compiler, host: RemoteEngine): Program {
  if (!isFunction) return scriptProgram(compiler, name, source)
  const library = {name: '', source, functions: [{name, description: null, flags: []}]}
  return new Libraries(compiler, host).find([library], name)
}

class RemoteEngine implements CallServer, Caller {
  readonly out = new ReplyWriter()
  readonly tagBytes = 0
  readonly request: Request
  readonly endsAtStray: boolean
  hasStrayed = false
  hasFailed = false
  readonly #port: ThreadPort

  constructor(port: ThreadPort, request: Request, endsAtStray: boolean) {
    this.endsAtStray = endsAtStray
    this.#port = port
    this.request = request
  }

  readonly meter = (steps: number, comingBytes: number): void => {
    ensureMeterHeadroom()
    this.#port.meter(steps, comingBytes)
  }

  execute(request: Request, proto: 2 | 3): Buffer {
    const {kind, bytes} = this.#port.ask(proto === 2 ? talk.CALL_2 : talk.CALL_3, talk.packRequest(request))
    this.hasStrayed = kind === talk.REPLY_STRAYED
    return bytes
  }

  isPermitted(request: Request): boolean | null {
    const {bytes, length} = this.#port.ask(talk.CHECK, talk.packRequest(request))
    return length === 0 ? null : bytes[0] === 1
  }

  fail(error: string): void {
    this.hasFailed = true
    this.#port.ask(talk.COUNT_ERROR, Buffer.from(error, 'latin1'))
    this.out.error(error)
  }

  log(level: string, text: string): void {
    this.#port.ask(talk.LOG, Buffer.from(JSON.stringify([level, text])))
  }

  cpuMs(): number {
    return this.#port.cpuMs()
  }
}
