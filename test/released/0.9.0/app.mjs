// A program for the client library of 0.8. Do not change it: every later version must run it as it is.
import {connect} from '@kvdev/kv/client'

const client = await connect(process.argv[2], {exactlyOnce: true})
const seen = []
const scores = client.sortedSet('scores')
await scores.set({ada: 120, bob: 95})
seen.push([...(await scores.range(0, 1, {reverse: true}))])
const orders = client.stream('orders')
await orders.group('billing').create()
await orders.add({item: 'lamp'})
seen.push((await orders.group('billing').read('worker')).map(({fields}) => fields.get('item')))
const job = client.list('jobs').shift({waitMs: 5000})
await client.list('jobs').push(['mail'])
seen.push(await job)
await client.set('{shop}stock', 3)
const sale = await client.transaction(['{shop}stock'], async (tx) => {
  tx.set('{shop}stock', Number(await tx.get('{shop}stock')) - 1)
  tx.mapIncrement('{shop}orders', 'ada')
})
seen.push(sale.replies)
const results = await client.pipeline().set('a', 'text').increment('a').get('a').run()
seen.push(results.map(({value, error}) => error?.code ?? value))
const news = await client.subscribe(['news'])
await client.publish('news', 'hello')
for await (const {type, message} of news) {
  seen.push(message)
  if (type !== 'gap') break
}
await client.close()
console.log(JSON.stringify(seen))
