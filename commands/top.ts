import {Flags} from '@oclif/core'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {amountOf} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {isRichTerminal} from '../src/cli/output/style.ts'
import {models, plainText, showLive, topDocument} from '../src/cli/top/run.ts'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {askRedisCluster} from '../src/cli/cluster/redis-state.ts'
import {linkTo} from '../src/cli/connection/connect.ts'
import type {TopModel} from '../src/cli/top/model.ts'

const LOOK_TIMEOUT_MS = 1_000

export default class Top extends BaseCommand {
  static override summary = 'Watch the nodes of the cluster live.'
  static override description = prose`
    Shows for every node its requests per second, latency, memory, clients, and the lag of replicas and data logs. It
    also shows bucket moves and recent events. Press ? for the keys: s sorts, / filters, enter shows a node's details,
    b shows the busiest buckets, q quits.

    The view marks nodes that die or hang, and says when no node answers. Latencies are upper bounds, accurate to a
    factor of two.

    Without a terminal, or on one that cannot move its cursor, it prints a block of lines per interval, or with --json
    one object per line. --once exits after the first sample, which takes one interval.

    It also works on a Redis or Valkey cluster.
  `
  static override examples = [
    '<%= config.bin %> top',
    {
      description: 'Through any of three nodes, twice a second:',
      command: '<%= config.bin %> top -n 10.0.0.1:7379,10.0.0.2:7379,10.0.0.3:7379 --interval 500ms',
    },
    {
      description: 'One measurement for a script:',
      command: "<%= config.bin %> top --once --json | jq '.nodes[] | {address, opsPerSecond}'",
    },
  ]
  static override flags = {
    ...clusterFlags,
    interval: Flags.string({default: '1s', helpValue: 'time', description: 'Time between samples.'}),
    once: Flags.boolean({description: 'Print one sample and exit.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(Top)
    const intervalMs = Math.max(50, amountOf('milliseconds', 'interval', flags.interval))
    using link = linkTo(flags, LOOK_TIMEOUT_MS).allowRedis(askRedisCluster)
    return await untilInterrupted((signal) => this.#show({link, intervalMs, signal}, flags.once))
  }

  async #show(options: Parameters<typeof models>[0], isOnce: boolean): Promise<unknown> {
    const isLive = process.stdin.isTTY && isRichTerminal(process.stdout)
    if (isLive && !isOnce && !this.jsonEnabled()) return showLive(options, this.style)
    let seen: TopModel | null = null
    for await (const model of models(options)) {
      if (isOnce) {
        this.print(plainText(model, null))
        return topDocument(model)
      }
      if (this.jsonEnabled()) this.emitJson(topDocument(model))
      else this.print(`${seen === null ? '' : '\n'}${plainText(model, seen)}`)
      seen = model
    }
    return undefined
  }
}
