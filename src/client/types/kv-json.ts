/** A handle for one JSON document. */
import {usage} from '../commands/command.ts'
import {read, write} from '../commands/commands.ts'
import {toInteger, toIsDone, toList, toScore, toText} from '../protocol/plain-reply.ts'
import {isList, type Reply} from '../protocol/reply.ts'
import {KvValue} from './kv-value.ts'
import type {CallOptions} from '../options.ts'

/** A JSONPath such as `$.tags[0]`. It may match any number of values, so the methods give one result for each. */
export type JsonPath = '$' | `$.${string}` | `$[${string}`

/** Some members of a document. Objects are merged, null deletes a member, and anything else replaces it. */
export type JsonPatch<T> = T extends readonly unknown[]
  ? T
  : T extends object
    ? {readonly [Name in keyof T]?: JsonPatch<T[Name]> | null}
    : T

export interface JsonReadOptions extends CallOptions {
  /** Integers beyond 2^53 become bigints. Without this they are rounded, as by `JSON.parse`. */
  readonly bigints?: boolean
}

export interface JsonSetOptions extends CallOptions {
  /** Sets the value only if it does not exist. */
  readonly nx?: boolean
  /** Sets the value only if it exists. */
  readonly xx?: boolean
}

/** A document of the type `T`, which nothing checks at run time. Errors of every method: `ClientError`. */
export class KvJson<T = unknown> extends KvValue {
  /** The whole document; null if there is none. */
  get(options?: JsonReadOptions): Promise<T | null> {
    return this.router.run(() => read(['JSON.GET', this.key], (reply) => valueOf(reply, options) as T | null), options)
  }

  /** The values that the path matches. */
  getAt<Value = unknown>(path: JsonPath, options?: JsonReadOptions): Promise<Value[]> {
    return this.router.run(
      () => read(['JSON.GET', this.key, checked(path)], (reply) => (valueOf(reply, options) ?? []) as Value[]),
      options,
    )
  }

  /** Replaces the document, and keeps its expiry. False if `nx` or `xx` has prevented that. */
  set(document: T, options?: JsonSetOptions): Promise<boolean> {
    return this.setAt('$', document, options)
  }

  /** Replaces the values that the path matches, or adds the member that it names. False if nothing was set. */
  setAt(path: JsonPath, value: unknown, options: JsonSetOptions = {}): Promise<boolean> {
    const conditions = [...(options.nx ? ['NX'] : []), ...(options.xx ? ['XX'] : [])]
    return this.router.run(
      () => write(['JSON.SET', this.key, checked(path), textOf(value), ...conditions], toIsDone),
      options,
    )
  }

  /** Merges the patch into the document. A missing document becomes the patch. */
  async merge(patch: JsonPatch<T>, options?: CallOptions): Promise<void> {
    await this.router.run(() => write(['JSON.MERGE', this.key, '$', textOf(patch)], toIsDone), options)
  }

  /** Deletes the values that the path matches, and resolves to their number. */
  delete(path: JsonPath, options?: CallOptions): Promise<number> {
    return this.router.run(() => write(['JSON.DEL', this.key, checked(path)], toInteger), options)
  }

  /** Adds to each number, and resolves to the sums. Here and below, a match of another kind gives null. */
  increment(path: JsonPath, by: number | bigint = 1, options?: CallOptions): Promise<(number | null)[]> {
    return this.router.run(() => write(['JSON.NUMINCRBY', this.key, checked(path), textOf(by)], toNumbers), options)
  }

  /** Appends the values to each array, and resolves to the new lengths. */
  push(path: JsonPath, values: readonly unknown[], options?: CallOptions): Promise<(number | null)[]> {
    if (values.length === 0) return this.length(path, options)
    return this.router.run(
      () => write(['JSON.ARRAPPEND', this.key, checked(path), ...values.map(textOf)], toNumbers),
      options,
    )
  }

  /** Takes the last element of each array. An empty array gives null. */
  pop<Value = unknown>(path: JsonPath, options?: JsonReadOptions): Promise<(Value | null)[]> {
    const toValues = (reply: Reply): (Value | null)[] =>
      toList(reply).map((item) => valueOf(item, options) as Value | null)
    return this.router.run(() => write(['JSON.ARRPOP', this.key, checked(path)], toValues), options)
  }

  /** The length of each array. */
  length(path: JsonPath, options?: CallOptions): Promise<(number | null)[]> {
    return this.router.run(() => read(['JSON.ARRLEN', this.key, checked(path)], toNumbers), options)
  }
}

/** A path without `$` would get a reply of another shape. */
function checked(path: string): string {
  if (!/^\$($|[.[])/.test(path))
    throw usage(`The path ${JSON.stringify(path)} does not begin with $.`, 'Write it as in $.name or $.tags[0].')
  return path
}

function textOf(value: unknown): string {
  const hint = 'Give an object, array, string, number, boolean or null.'
  let text: string | undefined
  try {
    text = JSON.stringify(value, exactNumbers)
  } catch (error) {
    throw usage(`The value cannot be written as JSON: ${(error as Error).message.split('\n')[0]}.`, hint)
  }
  if (!text) throw usage(`JSON has no ${typeof value}.`, hint)
  return text
}

/** `JSON.stringify` alone refuses a bigint, and turns NaN into a null, which deletes a member in a patch. */
function exactNumbers(_name: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value)) throw new RangeError(`it has the number ${value}`)
  return typeof value === 'bigint' ? (JSON as unknown as {rawJSON(text: string): unknown}).rawJSON(`${value}`) : value
}

function valueOf(reply: Reply, options?: JsonReadOptions): unknown {
  return JSON.parse(toText(reply) ?? 'null', options?.bigints ? keepDigits : undefined)
}

function keepDigits(_name: string, value: unknown, {source = ''}: {source?: string} = {}): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value
}

/** RESP2 gives the sums of NUMINCRBY as JSON text. */
function toNumbers(reply: Reply): (number | null)[] {
  if (!isList(reply)) return valueOf(reply) as (number | null)[]
  return reply.map((item) => (item === null ? null : typeof item === 'object' ? toScore(item) : Number(item)))
}
