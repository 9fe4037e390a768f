/**
 * The thread of a long script. It runs the script from the start, and asks the engine to execute each command
 * (thread-talk.ts).
 */
import {LimitError} from '../../../lua/runtime/budget.ts'
import {FrozenChange} from '../../../lua/runtime/frozen.ts'
import {ensureMeterHeadroom} from '../../../lua/runtime/stack.ts'
import {ReplyTooLargeError, ReplyWriter} from '../../../resp/reply-writer.ts'
import {Interpreter} from './interpreter.ts'
import {LibraryLoader, type Instance} from './library-loader.ts'
import {scriptProgram} from './program.ts'
import {Refusal} from './shebang.ts'
import * as talk from './thread-talk.ts'
import type {Request} from '../../../resp/request.ts'
import type {Host} from '../host.ts'
import type {Caller} from './interpreter.ts'
import type {CallServer} from './lua-calls.ts'
import type {Compiler} from './program.ts'
import type {Message} from '../script-threads.ts'

const FIRST_KEY = 2

/** The thread's interface to the engine and the host. */
export interface ThreadPort extends Pick<Host, 'cpuMs'> {
  /** Sends a message and waits for the answer. */
  ask(kind: number, bytes?: Buffer): Message
  /** Called periodically with the steps so far. Throws a LimitError if the script has used too much memory. */
  meter(steps: number, comingBytes: number): void
}

/** An interpreter in a thread. The keeper has one for all its life, and other threads have one for each script. */
export class ThreadRun {
  readonly #engine = new RemoteEngine()
  readonly #isKeeper: boolean
  /** The keeper's libraries, by name. */
  readonly #kept = new Map<string, {readonly id: number; readonly programs: Instance['programs']}>()
  #lua: {readonly interpreter: Interpreter; readonly compiler: Compiler; readonly loader: LibraryLoader} | null = null

  constructor(isKeeper: boolean) {
    this.#isKeeper = isKeeper
  }

  /** Returns the last message for the engine. */
  run(message: Message, port: ThreadPort): readonly [kind: number, bytes: Buffer] {
    // Copy the message, because later answers overwrite its buffer.
    const request = talk.unpackRequest({...message, bytes: Buffer.from(message.bytes.subarray(0, message.length))})
    const text = (i: number): string =>
      request.buf.toString('latin1', request.off[i], request.off[i]! + request.len[i]!)
    const start = JSON.parse(text(0)) as talk.Start
    const engine = this.#engine
    engine.begin(port, request, start)
    const {interpreter, compiler, loader} = (this.#lua ??= this.#makeLua(start.seed))
    try {
      const program = start.library
        ? this.#programsOf(start.library, () => text(1), loader).get(start.name.toLowerCase())!
        : scriptProgram(compiler, start.name, text(1))
      // Small calls can fill the keeper's memory too, and they end before the meter looks at it.
      if (this.#isKeeper) port.meter(0, 1)
      compiler.beginBudget()
      const isKept = interpreter.run(engine, program, FIRST_KEY, start.keyCount)
      return [!isKept ? talk.STRAYED : engine.hasFailed ? talk.FAILED : talk.RETURNED, engine.out.take()]
    } catch (error) {
      if (error instanceof FrozenChange) return [talk.CHANGES_LIBRARY, Buffer.alloc(0)]
      // V8 has limits of its own for strings, maps and buffers.
      if (error instanceof LimitError || error instanceof ReplyTooLargeError || error instanceof RangeError)
        return [talk.OUT_OF_MEMORY, Buffer.alloc(0)]
      if (!(error instanceof Refusal)) throw error
      engine.fail(error.message)
      return [talk.FAILED, engine.out.take()]
    }
  }

  #makeLua(seed: number): {interpreter: Interpreter; compiler: Compiler; loader: LibraryLoader} {
    const engine = this.#engine
    const interpreter = new Interpreter(engine, engine, seed)
    const compiler: Compiler = {
      globals: interpreter.globals,
      compile: (...args) => interpreter.compile(...args),
      beginBudget: () => interpreter.beginBudget(engine.meter),
    }
    return {interpreter, compiler, loader: new LibraryLoader(compiler, engine)}
  }

  #programsOf(
    {name, id, retired}: NonNullable<talk.Start['library']>,
    source: () => string,
    loader: LibraryLoader,
  ): Instance['programs'] {
    for (const [other, last] of retired) if ((this.#kept.get(other)?.id ?? Infinity) <= last) this.#kept.delete(other)
    const kept = this.#kept.get(name)
    if (kept?.id === id) return kept.programs
    const {programs} = loader.load(loader.compile(source(), !this.#isKeeper))
    // A call that has waited since before its library was replaced must not displace the new one.
    if (id > (kept?.id ?? 0)) this.#kept.set(name, {id, programs})
    return programs
  }
}

class RemoteEngine implements CallServer, Caller {
  readonly tagBytes = 0
  readonly out = new ReplyWriter()
  request!: Request
  endsAtStray = false
  hasStrayed = false
  hasFailed = false
  #port!: ThreadPort

  begin(port: ThreadPort, request: Request, {endsAtStray, proto}: talk.Start): void {
    this.#port = port
    this.request = request
    this.endsAtStray = endsAtStray
    this.hasStrayed = this.hasFailed = false
    this.out.clear()
    this.out.proto = proto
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
