/**
 * `kv database check` predicts what a spread database does. Each case runs in an ordinary database under MONITOR, and
 * then in the spread one. The check must report a refusal exactly when the replies differ.
 *
 * @module-tag ci
 */
import {afterAll, beforeAll, expect, test} from 'vitest'
import {DATABASES_DEFAULT} from '../../../../src/constants.ts'
import {Traffic} from '../../../../src/tools/database/traffic.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {connectTo, pipeline} from '../../live-node.ts'

const [SPREAD, ORDINARY] = [0, 1]
const cluster = new DatabaseNodes()

const SETUP = `FLUSHALL; SET s 1; SET t 2; RPUSH l 2 1; RPUSH m 3; SADD a 1 2; SADD b 2; ZADD y 1 x; ZADD z 2 x; PFADD h 1;
  PFADD i 2; XADD p 1 f v; XADD q 1 f v; XGROUP CREATE p g 0; XGROUP CREATE q g 0; GEOADD g 1 1 x; SET w_1 5; SET w_2 4;
  JSON.SET j $ 1; JSON.SET k $ 2; BF.ADD f x`
/** Requests are separated by semicolons, and their words by spaces. `{d}` stands for the selected database. */
const CASES = `
  MGET s t | MSET s 1 t 2 | DEL s t | UNLINK s t | EXISTS s t | TOUCH s t | JSON.MGET j k $ | JSON.MSET j $ 3 k $ 4
  MSETNX u 1 v 2 | MSETEX 2 u 1 v 2 EX 100 | MSETNX {x}u 1 {x}v 2 | RENAME s u | RENAMENX s u | COPY s u | LCS s t
  COPY s s DB 2 | COPY s u DB 2 | MOVE s 2 | SWAPDB 2 3 | BITOP AND u s t | PFCOUNT h i | PFMERGE h i
  LMOVE l m LEFT LEFT | BLMOVE l m LEFT LEFT 1 | RPOPLPUSH l m | BRPOPLPUSH l m 1 | BLPOP l m 1 | BRPOP l m 1
  LMPOP 2 l m LEFT | BLMPOP 1 2 l m LEFT | SMOVE a b 1 | SINTER a b | SINTERCARD 2 a b | SDIFF a b | SUNIONSTORE u a
  ZUNION 2 y z | ZINTER 2 y z | ZDIFF 2 y z | ZINTERCARD 2 y z | ZUNIONSTORE u 1 y | ZDIFFSTORE u 1 y
  ZRANGESTORE u y 0 -1 | ZMPOP 2 y z MIN | BZMPOP 1 2 y z MIN | BZPOPMIN y z 1 | XREAD STREAMS p q 0 0
  XREADGROUP GROUP g c STREAMS p q > > | XREAD STREAMS p 0 | GEOSEARCHSTORE u g FROMLONLAT 1 1 BYRADIUS 1 km
  GEORADIUS g 1 1 1 km STORE u | GEORADIUSBYMEMBER g x 1 km STOREDIST u | GEORADIUSBYMEMBER g x 1 km
  SORT l | SORT l STORE u | SORT l BY w_* | SORT_RO l GET w_* | SORT l BY nosort GET # | SORT l BY {l}w_*
  RPUSH {x}l 1 2; SORT {x}l BY {x}w_* GET {x}*->f STORE {x}u | RPUSH {x*l 1; SORT {x*l BY {x*l
  SET {2}s 1 | GET {2}s | SET {99}s 1 | OBJECT ENCODING {2}s | MEMORY USAGE {2}s | XINFO GROUPS {2}p | WATCH {2}s
  DBSIZE | KEYS s | FLUSHDB | SPUBLISH {2}c x | PUBLISH c x
  WATCH s t | WATCH s; WATCH t | WATCH s; GET t | WATCH s; WATCH t; UNWATCH | WATCH s; MULTI; INCR s; EXEC
  WATCH s; MULTI; INCR t; EXEC | WATCH s; MULTI; PING; EXEC | WATCH s; UNWATCH; MULTI; INCR t; EXEC
  WATCH s; SELECT 2; MULTI; INCR t; EXEC | SELECT 2; WATCH s; SELECT {d}; MULTI; INCR t; EXEC
  MULTI; INCR s; INCR s; EXEC | MULTI; INCR s; INCR t; EXEC | MULTI; INCR s; INCR t; DISCARD | MULTI; MGET s t; EXEC
  MULTI; DBSIZE; EXEC | MULTI; FLUSHDB; EXEC | MULTI; SWAPDB 2 3; EXEC | MULTI; MOVE s 2; EXEC
  MULTI; INCR s; PUBLISH c x; EXEC | MULTI; INCR s; SELECT 2; INCR s; EXEC | MULTI; SELECT 2; INCR s; EXEC
  MULTI; INCR s; SELECT 2; EXEC | MULTI; COPY s s DB 2; EXEC | MULTI; EVAL return(1) 0; INCR s; EXEC
  SELECT 2; MULTI; SELECT {d}; INCR s; INCR t; EXEC | SELECT 2; MULTI; INCR s; SELECT {d}; INCR s; EXEC
  SELECT 2; SET u 1; MOVE u {d} | SELECT 2; SET {2}u 1; MOVE {2}u {d} | SELECT 2; SET u 1; COPY u {2}v DB {d}
  SELECT 2; SET u 1; MULTI; MOVE u {d}; EXEC | SELECT 2; SET u 1; COPY u v DB {d}
  EVAL return(1) 0 | EVAL return(1) 2 s t | EVAL return(1) 1 {2}s | EVAL return(redis.call('GET','s')) 0
  EVAL return(redis.call('GET','s')) 1 s | EVAL return(redis.call('GET','t')) 1 s | EVAL_RO return(1) 2 s t
  EVAL return(redis.call('DBSIZE')) 0 | EVAL return(redis.call('KEYS','s')) 1 s | EVAL redis.call('MOVE','s',2) 1 s
  SUBSCRIBE {2}c | MULTI; SELECT {d}; INCR s; EXEC | MULTI; SWAPDB 2 {d}; EXEC | EVAL redis.call('SWAPDB',2,3) 1 s
  EVAL redis.call('PUBLISH','c','x') 0 | EVAL redis.call('SELECT',2)redis.call('GET','s') 1 s
  SELECT 2; EVAL redis.call('SELECT',{d})redis.call('GET','s') 1 s | EVAL redis.call('SORT','l','BY','w_*') 1 l
`
  .split(/[|\n]/)
  .map((one) => one.trim())
  .filter((one) => one !== '')

function requestsOf(text: string, database: number): string[][] {
  return text.split(';').map((line) => line.replaceAll('{d}', String(database)).trim().split(' '))
}

/** Returns the replies, and the lines that MONITOR has shown meanwhile. */
async function run(text: string, database: number): Promise<{replies: string[]; shown: string[]}> {
  const {port} = cluster.nodes[0]!.standalone!
  const [client, monitor] = [await connectTo(port), await connectTo(port)]
  await pipeline(client, requestsOf(`SELECT {d}; ${SETUP}`, database))
  await pipeline(monitor, requestsOf('SELECT {d}; MONITOR', database))
  const replies: string[] = []
  for (const request of requestsOf(text, database)) replies.push(await client.call(...request))
  await client.call('PING', 'the end')
  const shown: string[] = []
  while (!shown.at(-1)?.includes('the end')) shown.push(String(await monitor.reply()).slice(1, -2))
  return {replies, shown}
}

beforeAll(() => cluster.start(1, {spread: SPREAD}))
afterAll(() => cluster.stop())

test.each(CASES)('%s', async (text) => {
  const [ordinary, spread] = [await run(text, ORDINARY), await run(text, SPREAD)]
  const traffic = new Traffic(ORDINARY, DATABASES_DEFAULT)
  for (const line of ordinary.shown) traffic.take(line)
  const refusals = traffic.findings.filter(({effect}) => effect === 'refused')
  expect(ordinary.replies.filter((reply) => reply.startsWith('-') && !reply.includes('no such key'))).toEqual([])
  if (refusals.length === 0) expect(spread.replies).toEqual(ordinary.replies)
  else expect(spread.replies.join(), refusals[0]!.what).toMatch(/-(ERR|CROSSSLOT|EXECABORT) /)
})
