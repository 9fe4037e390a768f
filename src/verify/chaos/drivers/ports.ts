/**
 * Ports for processes that restart during a run. A port must still be free when its process returns, so ports are below
 * the kernel's range for outgoing connections, and each is assigned once.
 */
import {isPortFree} from '../../../sockets/free-port.ts'
import {KvError} from '../../../errors.ts'

const FIRST = 23_000
const LAST = 31_900
/** The ports of all clusters of this process. The final checks start clusters while nodes of others are down. */
const assigned = new Set<number>()

export class Ports {
  readonly taken: number[] = []
  readonly #earlier: readonly number[] | undefined
  #next = FIRST + ((process.pid * 97) % (LAST - FIRST))

  /** `earlier` has the ports of an earlier sitting, which `take` returns again in the same order. */
  constructor(earlier?: readonly number[]) {
    this.#earlier = earlier
  }

  /** Returns a port such that both `port` and `port + offset` are free. Errors: E_PORT_IN_USE if there is none. */
  async take(offset = 0): Promise<number> {
    const earlier = this.#earlier?.[this.taken.length]
    const port = earlier === undefined ? await this.#find(offset) : await requireFree(earlier, offset)
    this.taken.push(port)
    assigned.add(port)
    return port
  }

  async #find(offset: number): Promise<number> {
    for (let tries = FIRST; tries < LAST; tries++) {
      this.#next = this.#next >= LAST ? FIRST : this.#next + 1
      const port = this.#next
      const isFree = (await isPortFree(port)) && (offset === 0 || (await isPortFree(port + offset)))
      if (isFree && !assigned.has(port)) return port
    }
    throw new KvError('E_PORT_IN_USE', `No port between ${FIRST} and ${LAST} is free.`, 'Stop what listens there.')
  }
}

async function requireFree(port: number, offset: number): Promise<number> {
  for (const one of [port, port + offset]) {
    if (await isPortFree(one)) continue
    throw new KvError('E_PORT_IN_USE', `The paused run needs port ${one}, which is in use.`, 'Stop what listens there.')
  }
  return port
}
