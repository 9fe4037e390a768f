/**
 * The replies of SENTINEL that describe instances. Predis reads `ip`, `port` and `flags` by position, so the first five
 * fields are in Redis' order.
 */
import {addressOf} from '../../execution/sentinel/deployment.ts'
import {DOWN_AFTER_MS} from '../../execution/sentinel/watch.ts'
import type {Context} from '../../execution/context.ts'
import type {Instance} from '../../execution/sentinel/deployment.ts'

/** The deployment as one port presents it. */
export interface Picture {
  /** The last known master. */
  readonly master: Instance
  /** False if this node cannot confirm that the master is up. */
  readonly isUp: boolean
  readonly replicas: readonly Instance[]
  /** The other sentinels, without this one. */
  readonly sentinels: readonly Instance[]
}

type Fields = Readonly<Record<string, string | number>>

function writeInstance({out}: Context, name: string, {id, host, port}: Instance, flags: string, more: Fields): void {
  const fields = Object.entries({
    ...{name, ip: host, port, runid: id, flags},
    'down-after-milliseconds': DOWN_AFTER_MS,
    ...more,
  })
  out.map(fields.length)
  for (const text of fields.flat()) out.bulkString(String(text))
}

export function writeMaster(c: Context, name: string, {master, isUp, replicas, sentinels}: Picture): void {
  const {deployment, quorum} = c.engine.sentinel
  writeInstance(c, name, master, isUp ? 'master' : 's_down,master', {
    'role-reported': 'master',
    'config-epoch': deployment.epoch,
    'num-slaves': replicas.length,
    'num-other-sentinels': sentinels.length,
    quorum,
  })
}

export function writeAddress({out}: Context, {host, port}: Instance): void {
  out.array(2)
  out.bulkString(host)
  out.bulkString(String(port))
}

export function writeReplicas(c: Context, {master, replicas}: Picture): void {
  c.out.array(replicas.length)
  for (const replica of replicas) {
    writeInstance(c, addressOf(replica), replica, 'slave', {
      'role-reported': 'slave',
      'master-link-down-time': 0,
      'master-link-status': 'ok',
      'master-host': master.host,
      'master-port': master.port,
    })
  }
}

export function writeSentinels(c: Context, {sentinels}: Picture): void {
  c.out.array(sentinels.length)
  for (const sentinel of sentinels) writeInstance(c, sentinel.id, sentinel, 'sentinel', {})
}
