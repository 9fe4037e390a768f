/** Every command on streams with the function that executes it. */
import {helpReply} from '../shared/help.ts'
import {withHandlers, withSubcommands} from '../../execution/handlers.ts'
import {STREAM_SPECS, XGROUP_SPEC, XINFO_SPEC} from './stream-specs.ts'
import {xadd, xdel, xsetid, xtrim} from './xadd.ts'
import {xackdel, xdelex} from './xdelex.ts'
import {create, createconsumer, delconsumer, destroy, setid} from './xgroup.ts'
import {consumers, groups, stream} from './xinfo.ts'
import {xack, xautoclaim, xclaim, xpending} from './xpending.ts'
import {xlen, xrange, xrevrange} from './xrange.ts'
import {xread, xreadgroup} from './xread.ts'
import {xnack} from './xnack.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

export const STREAM_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(STREAM_SPECS, {
    xack,
    xackdel,
    xnack,
    xadd,
    xautoclaim,
    xclaim,
    xdel,
    xdelex,
    xlen,
    xpending,
    xrange,
    xread,
    xreadgroup,
    xrevrange,
    xsetid,
    xtrim,
  }),
  withSubcommands(XGROUP_SPEC, {
    create,
    createconsumer,
    delconsumer,
    destroy,
    setid,
    help: (c) => helpReply(c, XGROUP_SPEC),
  }),
  withSubcommands(XINFO_SPEC, {consumers, groups, stream, help: (c) => helpReply(c, XINFO_SPEC)}),
]
