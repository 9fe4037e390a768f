/**
 * One request or transaction of a simulated client. It goes to the node that last answered for the key, follows MOVED,
 * and is never retried. Its outcome is done, certainly not done, or unknown.
 */
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {Prng} from '../../base/prng.ts'
import type {Finish, Leave, Reply, WorkClient} from '../workload/types.ts'
import type {Schedule} from './world/schedule.ts'
import type {SimNode} from './sim-node.ts'

export const TIMEOUT_MS = 3_000
const REDIRECTS_MAX = 6
export const NETWORK_MS = 0.2
/** One in this many requests ignores the known route and goes to a random node. */
const ASKS_ANYBODY = 10

/** The connection of a client that may leave. */
interface Line {
  /** Closes the connection, and calls back when the node has noticed. Null while no request is at a node. */
  cut: ((then: () => void) => void) | null
  isCut: boolean
}

export class SimClient implements WorkClient {
  readonly #schedule: Schedule
  readonly #random: Prng
  readonly #nodes: () => readonly SimNode[]
  /** The port of the node that answered last, by key. */
  readonly #routes = new Map<string, number>()

  constructor(schedule: Schedule, random: Prng, nodes: () => readonly SimNode[]) {
    this.#schedule = schedule
    this.#random = random
    this.#nodes = nodes
  }

  /** Sends the requests together, to the master of `key`. */
  send(key: string, requests: readonly (readonly string[])[], then: Finish): void {
    let isOver = false
    const finish: Finish = (outcome, replies, node) => {
      if (isOver) return
      isOver = true
      if (outcome !== 'ok') this.#routes.delete(key)
      then(outcome, replies, node)
    }
    this.#schedule.after(TIMEOUT_MS, () => finish('unknown', []))
    this.#try(key, requests.map(encode), REDIRECTS_MAX, finish)
  }

  leave(key: string, request: readonly string[], waitMs: number, then: Leave): void {
    const line: Line = {cut: null, isCut: false}
    let isOver = false
    const finish: Leave = (outcome, replies, node) => {
      if (isOver) return
      isOver = true
      then(outcome, replies, node)
    }
    this.#schedule.after(TIMEOUT_MS, () => finish('unknown', []))
    this.#schedule.after(waitMs, () => {
      line.isCut = true
      // The request is at no node, so nothing was applied.
      if (!line.cut) return finish('failed', [])
      const {cut} = line
      this.#schedule.after(this.#delay(), () => cut(() => finish('gone', [])))
    })
    this.#try(key, [encode(request)], REDIRECTS_MAX, finish, line)
  }

  #try(key: string, requests: readonly Buffer[], redirects: number, finish: Finish, line?: Line): void {
    const nodes = this.#nodes().filter(({isOpen}) => isOpen)
    const known = nodes.find((node) => node.cluster.self.port === this.#routes.get(key))
    // Sometimes start at a random node, as a restarted client would. A redirect is always followed.
    const isLost = known === undefined || (this.#random.below(ASKS_ANYBODY) === 0 && redirects === REDIRECTS_MAX)
    if (nodes.length === 0) return finish('failed', [])
    const node = isLost ? nodes[this.#random.below(nodes.length)]! : known
    this.#schedule.after(this.#delay(), () => {
      if (line?.isCut) return
      if (!node.isOpen) {
        // The node does not listen. Try another one, until the redirects are used up.
        this.#routes.delete(key)
        return redirects > 0 ? this.#try(key, requests, redirects - 1, finish, line) : finish('failed', [])
      }
      const cut = node.request(requests, (bytes) => {
        this.#schedule.after(this.#delay(), () => {
          if (line?.isCut) return
          if (line) line.cut = null
          if (bytes === null) return finish('unknown', [])
          const text = bytes.toString('latin1')
          const moved = /-MOVED \d+ [^:]*:(\d+)\r\n/.exec(text)
          if (moved && redirects > 0) {
            this.#routes.set(key, Number(moved[1]))
            return this.#try(key, requests, redirects - 1, finish, line)
          }
          const replies = parseReplies(text)
          if (replies.some((reply) => reply instanceof Error)) return finish('failed', [])
          this.#routes.set(key, node.cluster.self.port)
          finish('ok', replies, node.id.slice(0, 4))
        })
      })
      if (line) line.cut = cut
    })
  }

  #delay(): number {
    return NETWORK_MS * (0.5 + this.#random.next32() / 2 ** 32)
  }
}

export function encode(args: readonly string[]): Buffer {
  return encodeRequest(args, 'latin1')
}

/** Parses RESP2 replies. Their values must not contain line ends. */
export function parseReplies(text: string): Reply[] {
  const lines = text.split('\r\n')
  let at = 0
  const next = (): Reply => {
    const line = lines[at++]!
    const rest = line.slice(1)
    if (line.startsWith('-')) return new Error(rest)
    if (line.startsWith(':')) return Number(rest)
    if (/^[*>]/.test(line)) return rest === '-1' ? null : Array.from({length: Number(rest)}, next)
    if (line.startsWith('$')) return rest === '-1' ? null : lines[at++]!
    return rest
  }
  const replies: Reply[] = []
  while (at < lines.length - 1) replies.push(next())
  return replies
}
