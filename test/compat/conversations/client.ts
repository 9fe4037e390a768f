/** One connection of a conversation. It matches replies with requests, and keeps what it receives as frames. */
import {parseReply, type Reply} from '../../support/resp-split.ts'
import {Cache} from './cache.ts'
import {CLOSE, pushFrames, textOf, type Frame} from './frame.ts'
import {BRIEF_PREFIX} from './names.ts'
import type {RawConnection} from '../../support/raw-connection.ts'
import type {Request, Send} from './step.ts'

const READ_MS = 3_600_000

export class Client {
  readonly connection: RawConnection
  readonly address: string
  /** Received, and not yet compared. */
  frames: Frame[] = []
  /** A connection that receives another's invalidations shares that one's cache. */
  cache = new Cache()
  /** The sources of all invalidations that the client has ever received. */
  readonly invalidated = new Set<string>()
  /** The reply to CLIENT ID, if the client has asked. */
  id: string | undefined
  /** The end of a request that the client has not sent yet. */
  unsent: Buffer = Buffer.alloc(0)
  sentBytes = 0
  /** Bytes that have become frames. */
  readBytes = 0
  ending: Send['ending']
  isClosed = false
  isReading = true
  /** An entry for each reply that has come or is due. */
  readonly #asked: Request[] = []
  #answered = 0

  constructor(connection: RawConnection) {
    this.connection = connection
    this.address = `${connection.socket.localAddress}:${connection.socket.localPort}`
    void this.#read()
  }

  /** The oldest request without a reply. */
  get waitsFor(): Request | undefined {
    return this.#asked[this.#answered]
  }

  expect(requests: readonly Request[]): void {
    for (const request of requests) {
      this.cache.sent(request)
      for (let i = request.replyCount ?? 1; i > 0; i--) this.#asked.push(request)
    }
  }

  write(bytes: Buffer): void {
    this.sentBytes += bytes.length
    if (bytes.length > 0) this.connection.write(bytes)
  }

  setReading(isReading: boolean): void {
    this.isReading = isReading
    this.connection.socket[isReading ? 'resume' : 'pause']()
  }

  end(ending: NonNullable<Send['ending']>): void {
    this.ending = ending
    if (ending === 'half-close') this.connection.end()
    else if (ending === 'reset') this.connection.socket.resetAndDestroy()
    else this.connection.close()
  }

  async #read(): Promise<void> {
    try {
      for (let raw; (raw = await this.connection.tryReply(READ_MS)); this.readBytes += raw.length)
        this.#receive(parseReply(raw))
      if (this.ending === undefined || this.ending === 'half-close') this.frames.push(CLOSE)
    } catch (error) {
      this.frames.push({kind: 'reply', text: `(${String(error)})`, source: ''})
    }
    this.isClosed = true
  }

  #receive(reply: Reply): void {
    const pushes = pushFrames(reply)
    if (pushes === null) return this.#answer(reply)
    for (const push of pushes) {
      if (!push.key?.startsWith(BRIEF_PREFIX)) this.frames.push(push)
      if (push.kind !== 'invalidation') continue
      this.invalidated.add(push.source)
      this.cache.invalidate(push.key)
    }
  }

  #answer(reply: Reply): void {
    const request = this.waitsFor
    const text = textOf(reply, request?.compare)
    if (request === undefined) return void this.frames.push({kind: 'reply', text, source: ''})
    this.#answered += reply.type === '-' ? (request.replyCount ?? 1) : 1
    this.frames.push({kind: 'reply', text, source: '', request})
    const [name, argument] = request.words
    if (name === 'CLIENT' && argument === 'ID' && reply.type === ':') this.id = reply.text
    this.cache.answered(request, reply)
  }
}
