/** JSON, with the interface of lua-cjson 2.1. */
import {spend} from '../runtime/budget.ts'
import {badArgument, int32At, library, stringAt} from './arguments.ts'
import {decodeJson} from './json-decode.ts'
import {encodeJson} from './json-encode.ts'
import {JSON_DEFAULTS, JSON_NULL} from './json-settings.ts'
import type {Table} from '../runtime/table.ts'
import type {LuaFunction, Value} from '../runtime/value.ts'
import type {Args} from './arguments.ts'
import type {JsonSettings} from './json-settings.ts'

type Reader = (args: Args, i: number) => Value

function between(low: number, high = 2 ** 31 - 1): Reader {
  return (args, i) => {
    const value = int32At(args, i)
    return value >= low && value <= high ? value : badArgument(0, `expected integer between ${low} and ${high}`)
  }
}

function onOrOff(args: Args, i: number): Value {
  if (typeof args[i] === 'boolean') return args[i]
  const word = stringAt(args, i)
  return word === 'on' || word === 'off' ? word === 'on' : badArgument(i, `invalid option '${word}'`)
}

function one(args: Args): Args {
  return args.length === 1 ? args : badArgument(0, 'expected 1 argument')
}

export class Cjson {
  #settings: JsonSettings = JSON_DEFAULTS

  readonly table: Table = library({
    _NAME: 'cjson',
    _VERSION: '2.1.0',
    decode: (...args) => decodeJson(stringAt(one(args), 0), this.#settings),
    decode_invalid_numbers: this.#setting({decodesInvalid: onOrOff}),
    decode_max_depth: this.#setting({decodeDepthMax: between(1)}),
    encode: (...args) => encodeJson(one(args)[0], this.#settings),
    encode_invalid_numbers: this.#setting({
      encodesInvalid: (args, i) => (args[i] === 'null' ? 'null' : onOrOff(args, i)),
    }),
    encode_keep_buffer: this.#setting({keepsBuffer: onOrOff}),
    encode_max_depth: this.#setting({encodeDepthMax: between(1)}),
    encode_number_precision: this.#setting({precision: between(1, 14)}),
    encode_sparse_array: this.#setting({convertsSparse: onOrOff, sparseRatio: between(0), sparseSafe: between(0)}),
    new: () => {
      spend(1000)
      return new Cjson().table
    },
    null: JSON_NULL,
  })

  reset(): void {
    this.#settings = JSON_DEFAULTS
  }

  /** Makes a Lua function that changes the settings for which it gets an argument, and returns all of its settings. */
  #setting(readers: Partial<Record<keyof JsonSettings, Reader>>): LuaFunction {
    const names = Object.keys(readers) as (keyof JsonSettings)[]
    return (...args) => {
      if (args.length > names.length) badArgument(names.length, 'found too many arguments')
      return names.map((name, i) => {
        if (args[i] !== undefined) this.#settings = {...this.#settings, [name]: readers[name]!(args, i)}
        return this.#settings[name]
      })
    }
  }
}
