/** A relay in front of a port, which can do to a connection what networks do. */
import {createServer, connect, type AddressInfo, type Socket} from 'node:net'
import {onTestFinished} from 'vitest'

const HOST = '127.0.0.1'

export class Relay {
  readonly pairs: {readonly near: Socket; readonly far: Socket}[] = []
  port = 0
  /** The end of one half is kept from the other. */
  isSilent = false
  /** Changes what goes to the port. */
  onBytes: (bytes: Buffer) => Buffer | null = (bytes) => bytes

  static async start(target: number): Promise<Relay> {
    const relay = new Relay()
    const server = createServer((near) => {
      const far = connect(target, HOST)
      relay.pairs.push({near, far})
      near.on('data', (bytes: Buffer) => {
        const passed = relay.onBytes(bytes)
        if (passed) far.write(passed)
      })
      far.on('data', (bytes: Buffer) => near.write(bytes))
      for (const [one, other] of [
        [near, far],
        [far, near],
      ] as const) {
        one.on('error', () => one.destroy())
        one.on('end', () => other.end())
        one.on('close', () => !relay.isSilent && other.destroy())
      }
    })
    await new Promise<void>((resolve) => server.listen(0, HOST, resolve))
    relay.port = (server.address() as AddressInfo).port
    onTestFinished(() => {
      server.close()
      relay.cut()
    })
    return relay
  }

  cut(): void {
    for (const {near, far} of this.pairs.splice(0)) {
      near.destroy()
      far.destroy()
    }
  }
}
