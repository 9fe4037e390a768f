/** LATENCY: reports delays by event and by command. core/execution/stats/latency.ts measures them. */
import {mayWait, nodeContext} from '../../execution/cluster-wide/whole-cluster.ts'
import {ADVICE} from '../../execution/stats/latency.ts'
import {helpReply} from '../shared/help.ts'
import {countersOr} from './info-figures.ts'
import {latencyCounters} from './info-stats.ts'
import {latencyGraph} from './latency-graph.ts'
import {withSubcommands} from '../../execution/handlers.ts'
import {LATENCY_SPEC} from './server-container-specs.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Command, CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {LatencyEvent} from '../../execution/stats/latency.ts'
import type {Figures} from '../../execution/stats/ledger.ts'
import type {Answer} from '../../execution/waiting/waits.ts'

function latest(c: Context): void {
  const {events} = c.engine.stats.latency
  c.out.array(events.length)
  for (const event of events) {
    c.out.array(4)
    c.out.bulkString(event.name)
    c.out.integer(event.latest.time)
    c.out.integer(event.latest.ms)
    c.out.integer(event.maxMs)
  }
}

function history(c: Context): void {
  const samples = c.engine.stats.latency.event(c.text(2))?.samples ?? []
  c.out.array(samples.length)
  for (const {time, ms} of samples) {
    c.out.array(2)
    c.out.integer(time)
    c.out.integer(ms)
  }
}

function graph(c: Context): void {
  const event = c.engine.stats.latency.event(c.text(2))
  if (!event) return c.fail(`ERR No samples available for event '${c.text(2)}'`)
  c.out.verbatim('txt', latencyGraph(event, c.now))
}

function doctor(c: Context): void {
  const {events, thresholdMs} = c.engine.stats.latency
  c.out.verbatim('txt', `${diagnosis(events, thresholdMs, c.now)}\n`)
}

function diagnosis(events: readonly LatencyEvent[], thresholdMs: number, now: number): string {
  if (events.length > 0) return events.map((event, i) => `${i + 1}. ${eventText(event, now)}`).join('\n')
  if (thresholdMs > 0) return `No event took ${thresholdMs} ms or longer.`
  return 'No latency events are kept. To keep those of 100 ms and longer: CONFIG SET latency-monitor-threshold 100'
}

function eventText({name, samples, maxMs, latest}: LatencyEvent, now: number): string {
  const mean = samples.reduce((sum, {ms}) => sum + ms, 0) / samples.length
  const agoS = Math.max(0, Math.floor(now / 1000) - latest.time)
  const count = samples.length === 1 ? 'in 1 second' : `in ${samples.length} seconds`
  const text = `${name}: seen ${count}, ${mean.toFixed(0)} ms on average, ${maxMs} ms at worst, the last ${agoS} s ago.`
  return name in ADVICE ? `${text}\n   ${ADVICE[name]}` : text
}

function histogram(c: Context): void {
  const {engine} = c
  const commands = (c.argc === 2 ? [...engine.table.byName.values()] : wantedCommands(c)).flatMap(({family}) => family)
  const isOfCluster = c.database !== null
  const reply: Answer = (out) => {
    const cluster = isOfCluster ? engine.clusterStats.figures : null
    writeHistograms(
      out,
      commands,
      countersOr(cluster, () => latencyCounters(nodeContext(engine))),
    )
  }
  if (!isOfCluster || !mayWait(c) || !engine.clusterStats.refresh(() => later(reply))) return reply(c.out)
  const later = c.defer()
}

function writeHistograms(out: ReplyWriter, commands: readonly Command[], counters: Figures): void {
  const names = Object.keys(counters).filter((name) => name.startsWith('samples '))
  const byCommand = Map.groupBy(names, (name) => name.split(' ')[1])
  const known = commands.filter(({fullName}) => byCommand.has(fullName))
  out.map(known.length)
  for (const {fullName} of known) {
    const rows = byCommand.get(fullName)!.map((name) => ({us: Number(name.split(' ')[2]), count: counters[name]!}))
    let below = 0
    out.bulkString(fullName)
    out.map(2)
    out.bulkString('calls')
    out.integer(rows.reduce((sum, {count}) => sum + count, 0))
    out.bulkString('histogram_usec')
    out.map(rows.length)
    for (const {us, count} of rows.sort((a, b) => a.us - b.us)) {
      out.integer(us)
      out.integer((below += count))
    }
  }
}

/** Unknown command names are skipped, as in Redis. */
function wantedCommands(c: Context): Command[] {
  const found = new Set<Command>()
  for (let i = 2; i < c.argc; i++) {
    const [name, sub] = c.text(i).toLowerCase().split('|')
    const command = c.engine.table.byName.get(name!)
    const wanted = sub === undefined ? command : command?.subcommands?.get(sub)
    if (wanted) found.add(wanted)
  }
  return [...found]
}

export const LATENCY_COMMAND: CommandSpec = withSubcommands(LATENCY_SPEC, {
  latest,
  history,
  reset: (c) => {
    const names = Array.from({length: c.argc - 2}, (_, i) => c.text(i + 2))
    c.out.integer(c.engine.stats.latency.reset(names))
  },
  graph,
  doctor,
  histogram,
  help: (c) => helpReply(c, LATENCY_SPEC),
})
