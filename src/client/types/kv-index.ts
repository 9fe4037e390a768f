/** A search index. Any node answers for the whole cluster. */
import type {KvReply} from '../protocol/plain-reply.ts'
import type {CallOptions} from '../options.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export interface SearchOptions extends CallOptions {
  /** The values of `$name` in the query. Pass users' input here, since it needs no escapes. */
  readonly params?: Readonly<Record<string, string | number | ArrayBufferView>>
  readonly sortBy?: string
  readonly descending?: boolean
  /** Default: 0 and 10. */
  readonly offset?: number
  readonly count?: number
}

export interface SearchResult<T> {
  /** All matches, also those outside the page. */
  readonly total: number
  readonly documents: readonly {
    readonly key: string
    /** The parsed JSON document, or the fields of a hash as text. */
    readonly value: T
    /** All returned fields, with the distances of a vector query. */
    readonly fields: Readonly<Record<string, string>>
  }[]
}

type Send = (args: readonly Argument[], options?: CallOptions) => Promise<KvReply>
type Fields = Record<string, string>

export class KvIndex<T = Record<string, string>> {
  readonly name: string
  readonly #send: Send

  constructor(send: Send, name: string) {
    this.#send = send
    this.name = name
  }

  /** Runs a query of dialect 2. */
  async search(query: string, options: SearchOptions = {}): Promise<SearchResult<T>> {
    const {params = {}, sortBy, descending, offset = 0, count = 10} = options
    const values = Object.entries(params).flatMap(([name, value]) => [
      name,
      typeof value === 'object' ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : value,
    ])
    const order = sortBy === undefined ? [] : ['SORTBY', sortBy, descending ? 'DESC' : 'ASC']
    const args = [
      'FT.SEARCH',
      this.name,
      query,
      ...order,
      'LIMIT',
      offset,
      count,
      'PARAMS',
      values.length,
      ...values,
      'DIALECT',
      2,
    ]
    const [total, found] = resultsOf(await this.#send(args, options))
    return {
      total,
      documents: found.map(([key, fields]) => ({
        key,
        fields,
        value: (fields.$ === undefined ? fields : JSON.parse(fields.$)) as T,
      })),
    }
  }
}

/** A map is a flat list in RESP2. */
function pairsOf(map: unknown): [string, unknown][] {
  if (Array.isArray(map)) return Array.from({length: map.length / 2}, (_, i) => [String(map[2 * i]), map[2 * i + 1]])
  return map instanceof Map ? [...(map as Map<string, unknown>)] : Object.entries(map as object)
}

function resultsOf(reply: unknown): [total: number, [key: string, Fields][]] {
  const objectOf = (map: unknown): Record<string, unknown> => Object.fromEntries(pairsOf(map))
  if (Array.isArray(reply))
    return [Number(reply[0]), pairsOf(reply.slice(1)).map(([key, fields]) => [key, objectOf(fields) as Fields])]
  const {total_results: total, results} = objectOf(reply)
  return [
    Number(total),
    (results as unknown[]).map(objectOf).map((one) => [String(one.id), objectOf(one.extra_attributes) as Fields]),
  ]
}
