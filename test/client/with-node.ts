/** A node and a client of it for all tests of a file; each test finds no keys. */
import {afterAll, beforeEach} from 'vitest'
import {connect, type KvClient} from '../../src/client/index.ts'
import {startKv} from '../support/kv.ts'
import type {TestServer} from '../support/server.ts'

export async function withNode(): Promise<{readonly server: TestServer; readonly kv: KvClient}> {
  const server = await startKv()
  const kv = await connect(`127.0.0.1:${server.port}`)
  beforeEach(async () => void (await kv.send(['FLUSHALL'])))
  afterAll(async () => {
    await kv.close()
    await server.stop()
  })
  return {server, kv}
}
