/**
 * Has a server save a small RDB with every encoding that it knows, for the tests of this folder:
 *
 *   node test/rdb/record.ts PORT
 */
import {execFileSync} from 'node:child_process'

const port = process.argv[2]!
const LONG = 'long'.repeat(20)
/** A server refuses those that it does not know. */
const COMMANDS = `
  FUNCTION LOAD "#!lua name=lib\\nredis.register_function('seven', function() return 7 end)"
  MSET text hello number -70000 compressed ${LONG}
  SET expiring v PXAT 4000000000000
  RPUSH list a 1 -300 70000 9000000000 ${LONG}
  SADD integers 1 -70000 9000000000
  SADD set a b
  SADD table a ${LONG}
  ZADD zset 1 a 2.5 b -inf c
  ZADD skiplist 1 a inf ${LONG}
  HSET hash a 1 b two
  HSET fields a 1 b two
  HPEXPIREAT fields 4000000000001 FIELDS 1 a
  HSET longfields a 1 b ${LONG} c 3
  HPEXPIREAT longfields 4000000000002 FIELDS 1 a
  HPEXPIREAT longfields 4000000000009 FIELDS 1 b
  XADD stream 1-1 a 1
  XADD stream 1-2 b 2 c 3
  XADD stream 2-0 a 4
  XGROUP CREATE stream group 0
  XREADGROUP GROUP group consumer COUNT 2 STREAMS stream >
  XDEL stream 1-1
  SELECT 3
  SET other v
  SAVE
`
const input = COMMANDS.replace(/^ +/gm, '')
execFileSync('redis-cli', ['-p', port], {input})
