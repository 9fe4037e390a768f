/** A connection for loads. It counts replies and decodes none, so that the load takes less CPU than the servers. */
import {connect, type Socket} from 'node:net'
import {connect as connectTls, type ConnectionOptions, type SecureContext} from 'node:tls'
import {ReplyScanner} from '../../../src/resp/reply-scanner.ts'
import {HOST} from '../../support/cluster.ts'

const READ_BUFFER = Buffer.allocUnsafe(1 << 20)

export interface Place {
  readonly port: number
  readonly secureContext?: SecureContext
}

export class Client {
  readonly #socket: Socket
  readonly #scanner = new ReplyScanner({
    errorText: (bytes, from, to) => this.#fail(bytes.toString('latin1', from, to)),
    line: () => undefined,
  })
  #unclaimed = 0
  #wanted = Infinity
  #text: string | null = null
  #call = Promise.withResolvers<string>()
  #error: Error | null = null

  constructor({port, secureContext}: Place) {
    const options = {host: HOST, port, onread: {buffer: READ_BUFFER, callback: this.#read}}
    this.#socket = secureContext ? connectTls({...options, secureContext} as ConnectionOptions) : connect(options)
    this.#socket.setNoDelay(true).on('error', ({message}) => this.#fail(message))
    this.#socket.on('close', () => this.#fail('the connection was closed'))
  }

  /** Resolves after so many replies. Rejects if one of them is an error. */
  send(requests: Buffer | null, replies = 1): Promise<string> {
    if (this.#error) return Promise.reject(this.#error)
    this.#call = Promise.withResolvers()
    this.#wanted = replies
    if (requests) this.#socket.write(requests)
    else this.#settle()
    return this.#call.promise
  }

  /** Like `send`, and resolves to the text of the reply. */
  ask(request: Buffer): Promise<string> {
    this.#text = ''
    return this.send(request)
  }

  close(): Promise<void> {
    if (this.#socket.destroyed) return Promise.resolve()
    return new Promise((resolve) => this.#socket.once('close', () => resolve()).end())
  }

  readonly #read = (length: number): boolean => {
    if (this.#text !== null) this.#text += READ_BUFFER.toString('latin1', 0, length)
    for (let at = 0; at < length && (at = this.#scanner.endOfReply(READ_BUFFER, at, length)) >= 0;) this.#unclaimed++
    this.#settle()
    return true
  }

  #settle(): void {
    if (this.#unclaimed < this.#wanted) return
    this.#unclaimed -= this.#wanted
    this.#wanted = Infinity
    this.#call.resolve(this.#text ?? '')
    this.#text = null
  }

  #fail(message: string): void {
    this.#error ??= new Error(message)
    if (this.#wanted !== Infinity) this.#call.reject(this.#error)
  }
}
