/**
 * A base host for an engine that is not part of a node: in the simulator, in tests, and for replaying an append-only
 * file. Its script threads run in lockstep.
 */
import {Threads} from './threads.ts'
import type {HostFacts, ServerCall, ServerReplies} from '../core/execution/host.ts'
import type {Session} from '../core/execution/session/session.ts'

export class BareHost {
  readonly usersFile = null
  readonly settings = new Map<string, never>()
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

  /** This host has no clock. */
  unixMs(): number {
    return 0
  }

  /** A fault fails the test or the simulation. */
  fault(error: unknown): void {
    throw error
  }

  exit(reason: string): void {
    throw new Error(reason)
  }

  log(): void {}

  readLog(): string | null {
    return 'ERR not here'
  }

  save(): string | null {
    return 'ERR not here'
  }

  sendRdb(): void {
    throw new Error('a made-up process makes no RDB')
  }

  rewriteLog(): string | null {
    return 'ERR not here'
  }

  callServer(_call: ServerCall, done: (replies: ServerReplies) => void): void {
    done({lines: [], failure: 'connecting to the client'})
  }

  sessions(): Iterable<Session> {
    return []
  }

  close(_session: Session): void {}

  facts(): HostFacts {
    throw new Error('a made-up process has no facts')
  }
}
