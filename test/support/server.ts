/**
 * What tests know about a server under test, whoever it is: redis-server, or kv in this process or in one of its own.
 */
export interface TestServer {
  readonly kind: 'redis' | 'kv'
  readonly host: string
  readonly port: number
  /** Of other nodes that are to be the same server. A test's second connection takes the first of them, and so on. */
  readonly otherPorts?: readonly number[]
  /** Process that serves; our own pid if kv runs in-process. */
  readonly pid: number
  /** Stops it and removes its folders. Safe to call twice. */
  stop(): Promise<void>
}

/** The port for a test's connection with this number, from 1. */
export function portOf({port, otherPorts = []}: Pick<TestServer, 'port' | 'otherPorts'>, connection: number): number {
  return [port, ...otherPorts][(connection - 1) % (otherPorts.length + 1)]!
}
