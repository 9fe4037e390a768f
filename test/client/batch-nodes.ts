/** Two scripted nodes that take batches. They record each attempt, and answer it as the test says. */
import type {Socket} from 'node:net'
import {BatchHeader} from '../../src/protocol/batch-header.ts'
import {handBackText, type HandBackReason} from '../../src/protocol/kvbatch.ts'
import {closeLater, slotsReply} from './library.ts'
import {startScriptedServer, type ScriptedServer} from './scripted-server.ts'

export interface Attempt {
  readonly node: 'a' | 'b'
  /** Undefined: it is one request without a header. */
  readonly header: BatchHeader | undefined
  /** Each with spaces between its arguments. */
  readonly requests: string[]
  readonly socket: Socket
  /** Sends these replies, each without its line end. */
  reply(...replies: string[]): void
  /** The reply that hands a request back. */
  again(reason: HandBackReason, stamp?: number): string
}

export interface BatchNodes {
  readonly a: ScriptedServer
  readonly b: ScriptedServer
  /** Those that have come completely. */
  readonly attempts: Attempt[]
  /** The reply of each node to KVBATCH HELLO. */
  readonly hello: {a: string; b: string}
  /** The master of all buckets, by CLUSTER SLOTS. */
  master: 'a' | 'b'
  /** Answers at once. By default the test takes each attempt with `next`. */
  onAttempt: ((attempt: Attempt) => void) | undefined
  next(): Promise<Attempt>
}

export async function batchNodes(): Promise<BatchNodes> {
  const open = new Map<Socket, Attempt>()
  const arrivals: PromiseWithResolvers<Attempt>[] = []
  const arrival = (index: number): PromiseWithResolvers<Attempt> => (arrivals[index] ??= Promise.withResolvers())
  let taken = 0
  const start = (node: 'a' | 'b'): Promise<ScriptedServer> =>
    startScriptedServer((request, socket, bytes) => {
      const [name, word] = request
      if (name === 'HELLO') return undefined
      if (name === 'CLUSTER') return inTurn(socket, slotsReply([[0, 16_383, nodes[nodes.master].address]]))
      if (name === 'CLIENT' || name === 'GOODBYE') return '+OK\r\n'
      if (name === 'KVBATCH' && word === 'HELLO') return `${nodes.hello[node]}\r\n`
      if (name === 'KVBATCH') return void open.set(socket, attemptOf(node, socket, bytes[2]))
      const attempt = open.get(socket) ?? attemptOf(node, socket, undefined)
      const {header, requests} = attempt
      dueOn(socket).push(null)
      if (requests.push(request.join(' ')) < (header ? header.end - header.first : 1)) return undefined
      open.delete(socket)
      arrival(nodes.attempts.push(attempt) - 1).resolve(attempt)
      return void nodes.onAttempt?.(attempt)
    })
  const nodes: BatchNodes = {
    a: closeLater(await start('a')),
    b: closeLater(await start('b')),
    attempts: [],
    hello: {a: '+on 5 error', b: '+on 5 error'},
    master: 'a',
    onAttempt: undefined,
    next: () => arrival(taken++).promise,
  }
  return nodes
}

/**
 * By connection, in order: null for a request that the test has yet to answer, or a reply that waits behind such a one.
 */
const DUE = new WeakMap<Socket, (string | null)[]>()

function dueOn(socket: Socket): (string | null)[] {
  return DUE.get(socket) ?? DUE.set(socket, []).get(socket)!
}

/** The client may ask for the map at any time. Undefined: the reply is sent later. */
function inTurn(socket: Socket, reply: string): string | undefined {
  const due = dueOn(socket)
  return due.length === 0 ? reply : void due.push(reply)
}

function attemptOf(node: 'a' | 'b', socket: Socket, bytes: Buffer | undefined): Attempt {
  const header = bytes && new BatchHeader()
  header?.read(bytes!, 0, bytes!.length)
  return {
    node,
    header,
    requests: [],
    socket,
    reply(...replies) {
      const due = dueOn(socket)
      let text = ''
      for (const reply of replies) {
        due.shift()
        text += `${reply}\r\n`
        while (typeof due[0] === 'string') text += due.shift()
      }
      socket.write(text)
    },
    again: (reason, stamp = 5) => `-${handBackText(header!.session, {reason, stamp, tag: 0})}`,
  }
}
