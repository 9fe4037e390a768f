/** `glide-counter.ts PACKAGE_JSON [TIMEOUT_MS]` counts with the valkey-glide that is installed beside that file. */
import {createRequire} from 'node:module'
import {note, produce, REDIS_URL} from '../../../e2e/applications/journal.ts'

interface Glide {
  readonly GlideClient: {createClient(options: object): Promise<{incr(key: string): Promise<number>; close(): void}>}
}

const [installed, timeoutMs] = process.argv.slice(2)
const {GlideClient} = createRequire(installed!)('@valkey/valkey-glide') as Glide
const {hostname, port, pathname} = new URL(REDIS_URL)
const client = await GlideClient.createClient({
  addresses: [{host: hostname, port: Number(port)}],
  databaseId: Number(pathname.slice(1)),
  ...(timeoutMs !== undefined && {requestTimeout: Number(timeoutMs)}),
})
await produce(async (number) => note('counts', `${number} ${await client.incr('views')}`))
client.close()
