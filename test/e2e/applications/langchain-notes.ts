/** LangChain's vector store gets two documents for each number. At its end a search finds them all. */
import {SyntheticEmbeddings} from '@langchain/core/utils/testing'
import {RedisVectorStore} from '@langchain/redis'
import {createRequire} from 'node:module'
import {REDIS_URL, note, produce} from './journal.ts'
import type * as redis from 'redis'

// LangChain takes a client of node-redis 4, which Redis OM installs for itself.
const older = createRequire(createRequire(import.meta.url).resolve('redis-om'))('redis') as typeof redis
const client = await older.createClient({url: REDIS_URL}).connect()
const store = new RedisVectorStore(new SyntheticEmbeddings({vectorSize: 4}), {
  redisClient: client as never,
  indexName: 'notes',
})

await produce((number) =>
  store.addDocuments(['a', 'b'].map((half) => ({pageContent: `${number} ${half}`, metadata: {}}))),
)
for (const {pageContent} of await store.similaritySearch('all', 10_000))
  if (pageContent.endsWith('b')) note('done', Number.parseInt(pageContent))
await client.disconnect()
