/** Every command on sorted sets with the function that executes it. */
import {withHandlers} from '../../execution/handlers.ts'
import {SORTED_SET_SPECS} from './sorted-set-specs.ts'
import {zadd, zincrby} from './zadd.ts'
import {zdiff, zdiffstore, zinter, zintercard, zinterstore, zunion, zunionstore} from './zcombine.ts'
import {bzmpop, bzpopmax, bzpopmin, zmpop, zpopmax, zpopmin} from './zpop.ts'
import {zrandmember} from './zrandmember.ts'
import {zrange, zrangebylex, zrangebyscore, zrangestore, zrevrange, zrevrangebylex, zrevrangebyscore} from './zrange.ts'
import {zcard, zcount, zlexcount, zmscore, zrank, zrevrank, zscan, zscore} from './zread.ts'
import {zrem, zremrangebylex, zremrangebyrank, zremrangebyscore} from './zremove.ts'
import {bzmove, zmove, zmovemember} from './zmove.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

export const SORTED_SET_COMMANDS: readonly CommandSpec[] = withHandlers(SORTED_SET_SPECS, {
  zadd,
  zincrby,
  zscore,
  zmscore,
  zcard,
  zcount,
  zlexcount,
  zrank,
  zrevrank,
  zrange,
  zrangestore,
  zrevrange,
  zrangebyscore,
  zrevrangebyscore,
  zrangebylex,
  zrevrangebylex,
  zrem,
  zremrangebyrank,
  zremrangebyscore,
  zremrangebylex,
  zpopmin,
  zpopmax,
  zmpop,
  bzpopmin,
  bzpopmax,
  bzmpop,
  zmove,
  bzmove,
  zmovemember,
  zrandmember,
  zscan,
  zunion,
  zinter,
  zdiff,
  zunionstore,
  zinterstore,
  zdiffstore,
  zintercard,
})
