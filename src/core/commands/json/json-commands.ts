/** The JSON commands. They answer as RedisJSON 2.8 does; docs/json.md lists the differences. */
import * as arrays from './json-arrays.ts'
import * as read from './json-read.ts'
import * as write from './json-write.ts'
import {withHandlers, withSubcommands, type Handler} from '../../execution/handlers.ts'
import {helpReply} from '../shared/help.ts'
import {runJson, type JsonBody} from './json-call.ts'
import {JSON_DEBUG_SPEC, JSON_SPECS} from './json-specs.ts'
import {getWhole, setWhole} from './whole-document.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

function handler(body: JsonBody, argumentsMax = Infinity): Handler {
  return (c) => (c.argc > argumentsMax ? c.wrongArity() : runJson(c, body))
}

export const JSON_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(JSON_SPECS, {
    'json.get': (c) => (getWhole(c) ? undefined : runJson(c, read.get)),
    'json.set': (c) => (setWhole(c) ? undefined : runJson(c, write.set)),
    'json.mget': (c) => runJson(c, read.mget, true),
    'json.mset': (c) => (c.argc % 3 === 1 ? runJson(c, write.mset) : c.wrongArity()),
    'json.merge': handler(write.merge),
    'json.del': handler(write.del, 3),
    'json.forget': handler(write.del, 3),
    'json.clear': handler(write.clear, 3),
    'json.type': handler(read.type, 3),
    'json.toggle': handler(write.toggle),
    'json.numincrby': handler((call) => write.calculate(call, '+')),
    'json.nummultby': handler((call) => write.calculate(call, '*')),
    'json.strappend': handler(write.strappend, 4),
    'json.strlen': handler(read.strlen, 3),
    'json.arrappend': handler(arrays.arrappend),
    'json.arrindex': handler(arrays.arrindex, 6),
    'json.arrinsert': handler(arrays.arrinsert),
    'json.arrlen': handler(arrays.arrlen, 3),
    'json.arrpop': handler(arrays.arrpop, 4),
    'json.arrtrim': handler(arrays.arrtrim),
    'json.objkeys': handler(read.objkeys, 3),
    'json.objlen': handler(read.objlen, 3),
    'json.resp': handler(read.resp, 3),
  }),
  withSubcommands(JSON_DEBUG_SPEC, {memory: handler(read.memory, 4), help: (c) => helpReply(c, JSON_DEBUG_SPEC)}),
]
