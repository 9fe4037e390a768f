/**
 * Loaded into `kv proxy` with --import. A proxy learns the nodes' ports from the cluster, so no flag can send it
 * through the tester's network. This file replaces those ports as the proxy connects. KV_CHAOS_VIA has the
 * replacements: `{"6379": 40001}`.
 */
import {Socket} from 'node:net'
import {yieldToTester} from './priorities.ts'

yieldToTester()

const via = JSON.parse(process.env['KV_CHAOS_VIA'] ?? '{}') as Readonly<Record<string, number>>
const connect = Reflect.get(Socket.prototype, 'connect') as (this: Socket, ...args: unknown[]) => Socket

Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
  // `net.connect` passes its arguments on as one array.
  const given = Array.isArray(args[0]) ? (args[0] as unknown[]) : args
  const [target] = given
  if (typeof target === 'number') given[0] = via[target] ?? target
  else if (typeof target === 'object' && target !== null && 'port' in target)
    given[0] = {...target, port: via[String(target.port)] ?? target.port}
  return connect.apply(this, args)
}
