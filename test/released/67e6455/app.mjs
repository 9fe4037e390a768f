// A program for the client library of 0.6. Do not change it: every later version must run it as it is.
import {connect} from '@kvdev/kv/client'

const client = await connect(`redis://${process.argv[2]}`, {timeoutMs: 5000, backoff: {baseMs: 10}})
const seen = []
seen.push(await client.set('greeting', 'hello', {px: 100_000}))
seen.push(await client.get('greeting'))
seen.push(await client.send(['RPUSH', 'jobs', 'a', 'b']))
seen.push(await client.list('jobs').size())
seen.push(await client.script("return redis.call('incrby', KEYS[1], ARGV[1])").run(['visits'], [5]))
const keys = []
for await (const key of client.scan({match: 'j*'})) keys.push(key)
seen.push(keys)
await client.close()
console.log(JSON.stringify(seen))
