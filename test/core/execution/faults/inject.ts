/** Makes handlers throw, for one session. */
import type {Context} from '../../../../src/core/execution/context.ts'
import type {Handler} from '../../../../src/core/execution/handlers.ts'
import type {Engine} from '../../../../src/core/engine.ts'
import type {Session} from '../../../../src/core/execution/session/session.ts'

export type Moment = 'before' | 'after'

/** `after`: before the handler's second change, or at its end if there is none. Returns what restores the handler. */
export function inject(engine: Engine, name: string, moment: Moment, session: Session): () => void {
  const command = engine.table.all.find(({fullName}) => fullName === name)!
  const run = command.run as Handler
  const faulty = (c: Context): void => {
    if (c.session !== session) return run(c)
    if (moment === 'after') untilChange(engine, 2, () => run(c))
    throw new Error('injected')
  }
  Object.assign(command, {run: faulty})
  return () => void Object.assign(command, {run})
}

/** Does the work, which throws when it begins its change with this number. */
export function untilChange<T>({effects}: Engine, number: number, work: () => T): T {
  const willChange = effects.willChange.bind(effects)
  let count = 0
  effects.willChange = (bucket) => {
    if (++count === number) throw new Error('injected')
    willChange(bucket)
  }
  try {
    return work()
  } finally {
    effects.willChange = willChange
  }
}
