/** What a made-up process does not have of a real one: an operator, files to save to, settings. Tests of the engine have such a host, too. */
import {Threads} from '../../threads/threads.ts'
import type {HostFacts} from '../../core/host.ts'
import type {Session} from '../../core/session.ts'

export class BareHost {
  readonly usersFile = null
  readonly scriptThreads = new Threads(null)

  secretBytes(_count: number): Buffer {
    throw new Error('a made-up process has no secrets')
  }

  shutdown(): string | null {
    return 'ERR not here'
  }

  meet(): void {}

  cpuMs(): number {
    return 0
  }

  log(): void {}

  readLog(): string | null {
    return 'ERR not here'
  }

  save(): string | null {
    return 'ERR not here'
  }

  rewriteLog(): string | null {
    return 'ERR not here'
  }

  sessions(): Iterable<Session> {
    return []
  }

  close(_session: Session): void {}

  facts(): HostFacts {
    throw new Error('a made-up process has no facts')
  }

  configGet(): string | null {
    return null
  }

  configSet(): string | null {
    return null
  }

  configIsChangeable(): boolean {
    return false
  }

  configNames(): readonly string[] {
    return []
  }
}
