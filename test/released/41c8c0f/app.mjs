// A program for the client library of 0.1. Do not change it: every later version must run it as it is.
import {ClientError, ReplyError, connect} from '@kvdev/kv/client'

// One object holds the application's settings and the library's options.
const settings = {address: process.argv[2], timeoutMs: 5000, region: 'eu'}
const client = await connect(settings.address, settings)
const seen = []
seen.push(await client.set('greeting', 'hello', {ex: 100, label: 'mine'}))
seen.push(await client.get('greeting', {timeoutMs: 1000, traceId: 'a1'}))
seen.push(await client.set('greeting', 'again', {nx: true}))
const product = client.map('product:1')
await product.set({name: 'lamp', price: 30})
seen.push(await product.get('price'))
seen.push(await client.send(['INCR', 'visits']))
const error = await client.send(['INCR', 'greeting']).catch((thrown) => thrown)
seen.push([error instanceof ReplyError, error instanceof ClientError, error.code])
await client.close()
console.log(JSON.stringify(seen))
