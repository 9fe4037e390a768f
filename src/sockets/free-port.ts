/** Whether a port can be listened on. */
import {once} from 'node:events'
import {createServer} from 'node:net'

/** True if the port is free now. Another process may still take it first. */
export async function isPortFree(port: number, host = '127.0.0.1'): Promise<boolean> {
  const server = createServer()
  try {
    server.listen({port, host, exclusive: true})
    await once(server, 'listening')
    server.close()
    await once(server, 'close')
    return true
  } catch {
    return false
  }
}
