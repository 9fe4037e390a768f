import {Flags} from '@oclif/core'
import {formatAddress} from '../src/base/address.ts'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {clusterFlags, localLogDir} from '../src/cli/connection/cluster-flags.ts'
import {eventRow, KIND_NAMES, requireKinds} from '../src/cli/events/event-text.ts'
import {HistoryReader} from '../src/tools/cluster/history.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {timeOf} from '../src/cli/log/log-flags.ts'
import {linkTo} from '../src/cli/connection/connect.ts'
import type {HistoryEvent} from '../src/base/monitoring/cluster-event.ts'

/** If a node does not answer within this time, another is asked. */
const ASK_TIMEOUT_MS = 3_000

export default class Events extends BaseCommand {
  static override summary = "Show the cluster's history: failovers, moves, changes and more."
  static override description = prose`
    Lists what happened, oldest first: nodes that joined, left or went down, failovers, moves, elections, lost buckets,
    disk trouble, long scripts, backups, migrations, and changes of users and settings with the client that made them.

    Every node has the same history, and keeps it in its data dir. The cluster keeps about the last 250 events of each
    kind. Times are UTC. With --json, each event is one object on one line.
  `
  static override examples = [
    '<%= config.bin %> events --since 12h',
    {description: 'As they happen:', command: '<%= config.bin %> events --follow'},
    {description: 'How long did failovers take?', command: '<%= config.bin %> events --kind failover --json'},
  ]
  static override flags = {
    ...clusterFlags,
    since: Flags.string({
      helpValue: 'time',
      description: 'Only events since this time: ISO (UTC), Unix ms, or an age such as 2h.',
    }),
    kind: Flags.string({helpValue: 'kind,...', description: `Only these kinds: ${KIND_NAMES.join(', ')}.`}),
    follow: Flags.boolean({char: 'f', description: 'Follow new events until Ctrl-C.'}),
  }

  #findsLog = false

  async run(): Promise<void> {
    const {flags} = await this.parse(Events)
    this.#findsLog = localLogDir(flags) !== undefined
    const since = timeOf('since', flags.since) ?? 0
    const kinds = flags.kind === undefined ? null : requireKinds(flags.kind)
    const isWanted = ({time, kind}: HistoryEvent): boolean => time >= since && (kinds?.includes(kind) ?? true)
    using link = linkTo(flags, ASK_TIMEOUT_MS)
    const reader = new HistoryReader(link)
    const events = (await reader.next()).filter(isWanted)
    for (const event of events) this.#show(event)
    if (!reader.isCurrent)
      this.#warn(`${formatAddress(link.address)} is cut off from its cluster, and may lack the newest events.`)
    if (flags.follow) await untilInterrupted((signal) => this.#follow(reader, isWanted, signal))
    else if (events.length === 0 && !this.jsonEnabled()) this.note('No events.')
  }

  async #follow(reader: HistoryReader, isWanted: (event: HistoryEvent) => boolean, signal: AbortSignal): Promise<void> {
    const onContact = (error: Error | null): void =>
      this.#warn(error ? `No node answers; still trying. ${error.message}` : 'The cluster answers again.')
    for await (const event of reader.follow(signal, onContact)) if (isWanted(event)) this.#show(event)
  }

  #show(event: HistoryEvent): void {
    if (this.jsonEnabled()) this.emitJson(event)
    else this.print(eventRow(event, this.style, this.#findsLog))
  }

  #warn(text: string): void {
    this.note(`${this.errorStyle.yellow('kv:')} ${text}`)
  }
}
