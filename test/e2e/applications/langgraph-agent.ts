/** A LangGraph agent with a thread for each number. At its end it finds every thread's checkpoints by a search. */
import {Annotation, START, StateGraph} from '@langchain/langgraph'
import {RedisSaver} from '@langchain/langgraph-checkpoint-redis'
import {REDIS_URL, note, produce} from './journal.ts'

const CHECKPOINTS = 3

const checkpointer = await RedisSaver.fromUrl(REDIS_URL)
const agent = new StateGraph(Annotation.Root({count: Annotation<number>}))
  .addNode('add', ({count}) => ({count: count + 1}))
  .addEdge(START, 'add')
  .compile({checkpointer})
const threadOf = (number: number) => ({configurable: {thread_id: `thread-${number}`}})

async function isComplete(number: number): Promise<boolean> {
  const counts: unknown[] = []
  for await (const {checkpoint} of checkpointer.list(threadOf(number))) counts.push(checkpoint.channel_values.count)
  return counts.length === CHECKPOINTS && counts.includes(number + 1)
}

const numbers: number[] = []
await produce(async (number) => {
  numbers.push(number)
  await agent.invoke({count: number}, threadOf(number))
  if (!(await isComplete(number))) throw new Error(`thread ${number} lacks a checkpoint`)
})
for (const number of numbers) if (await isComplete(number)) note('done', number)
await checkpointer.end()
