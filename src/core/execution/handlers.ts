/** Joins the specs of commands (command.ts) with their handlers. */
import {assert} from '../../base/assert.ts'
import type {CommandSpec} from './command/command.ts'
import type {Context} from './context.ts'

export type Handler = (context: Context) => void

/** Attaches the handlers to the specs of a command family. Each spec must have a handler, and each handler a spec. */
export function withHandlers(
  specs: readonly CommandSpec[],
  handlers: Readonly<Record<string, Handler>>,
): readonly CommandSpec[] {
  const names = new Set(specs.map((spec) => spec.name))
  for (const name of Object.keys(handlers)) assert(names.has(name), `no spec for ${name}`)
  return specs.map((spec) => {
    const run = handlers[spec.name]
    assert(run !== undefined, `nobody executes ${spec.name}`)
    return {...spec, run}
  })
}

/** As `withHandlers`, for the subcommands of one command; `run` executes the command without a subcommand. */
export function withSubcommands(
  spec: CommandSpec,
  handlers: Readonly<Record<string, Handler>>,
  run?: Handler,
): CommandSpec {
  const subcommands = withHandlers(spec.subcommands ?? [], handlers)
  return run ? {...spec, subcommands, run} : {...spec, subcommands}
}
