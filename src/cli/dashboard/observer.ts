/**
 * Watches a cluster for the dashboard, and makes a frame each second. However many pages are open, the cluster is asked
 * once.
 *
 * Each poll reads the cluster's state, the nodes' statistics and the new events. The *details* cost more, since they
 * need new connections: the second half of `kv cluster check`, the databases and the slow log. They are read in the
 * background every few seconds, and at once when a node's status changes.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {POLLER_NAME} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {WAS_WRITTEN} from '../../protocol/backup.ts'
import {byCause, rootCauses} from '../check/root-cause.ts'
import {checkMembers} from '../check/cluster-health.ts'
import {healthOf, shownCommand} from '../cluster/cluster-report.ts'
import {addressOf, memberById, type ClusterState} from '../../tools/cluster/cluster-state.ts'
import {listDatabases, placeOf, type DatabaseRow} from '../cluster/databases.ts'
import {problemsFor} from '../connection/cluster-flags.ts'
import {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import {nodeAddresses} from '../../tools/text/addresses.ts'
import {HistoryReader} from '../../tools/cluster/history.ts'
import {nextModel, type TopModel, type TopNode} from '../top/model.ts'
import {ClusterPoller, isMonitoring} from '../top/snapshot.ts'
import {SAMPLES_MAX, type Frame, type FrameNode, type LastBackup, type Sample, type Verdict} from './frame.ts'
import {readSlowLog} from './slow-log.ts'
import type {HistoryEvent} from '../../base/monitoring/cluster-event.ts'
import type {Problem} from '../check/problem.ts'
import {readAccess, type ConnectFlags} from '../connection/connect.ts'
import {readIndexes} from './indexes.ts'
import {addUpDatabases, type DatabaseUse} from '../database/database-use.ts'

const LOOK_MS = 1_000
const ASK_TIMEOUT_MS = 1_000
const DETAILS_MS = 5_000
/** After a change, a frame waits so long for new details. */
const DETAILS_WAIT_MS = 250
const EVENTS_MAX = 100
const NO_BACKUP: LastBackup = {time: null, hasFailed: false}

interface Details extends Pick<Frame, 'slowLog' | 'indexes'> {
  readonly databases: readonly DatabaseRow[] | undefined
  readonly uses: ReadonlyMap<number, DatabaseUse>
  readonly problems: readonly Problem[]
  readonly notes: readonly string[]
}

export class Observer {
  /** All its connections are named, so that the nodes keep their requests out of the slow log. */
  readonly link: ClusterLink
  readonly #flags: ConnectFlags
  readonly #poller: ClusterPoller
  readonly #history: HistoryReader
  readonly #samples: Sample[] = []
  #model: TopModel | null = null
  #events: readonly HistoryEvent[] = []
  #eventsProblem = ''
  #backup = NO_BACKUP
  #details: Details = {problems: [], notes: [], databases: undefined, uses: new Map(), slowLog: [], indexes: []}
  /** When the details were last asked for, and the statuses of the nodes at that time. */
  #detailed = {atMs: Number.NEGATIVE_INFINITY, statuses: ''}

  /** Errors: E_USAGE, E_TLS. */
  constructor(flags: ConnectFlags) {
    this.#flags = flags
    this.link = new ClusterLink(
      nodeAddresses(flags.node),
      {...readAccess(flags), clientName: POLLER_NAME},
      ASK_TIMEOUT_MS,
    )
    this.#poller = new ClusterPoller(this.link)
    this.#history = new HistoryReader(this.link)
  }

  get samples(): readonly Sample[] {
    return this.#samples
  }

  /** A cluster that does not answer is shown as such, and asked again. */
  async *frames(signal: AbortSignal): AsyncGenerator<Frame> {
    try {
      while (!signal.aborted) {
        const next = sleep(LOOK_MS, undefined, {signal}).catch(() => undefined)
        yield await this.#look()
        await next
      }
    } finally {
      this.#poller.close()
      this.link.close()
    }
  }

  async #look(): Promise<Frame> {
    const snapshot = await this.#poller.look().catch((error: unknown) => {
      if (!(error instanceof KvError)) throw error
      return {atMs: performance.now(), time: Date.now(), state: null, error: error.message, nodes: new Map()}
    })
    const model = nextModel(this.#model, snapshot)
    if (snapshot.state?.clusterId && snapshot.state.clusterId !== this.#model?.state?.clusterId) {
      this.#events = []
      this.#backup = NO_BACKUP
    }
    this.#model = model
    if (snapshot.state) await Promise.all([this.#readEvents(), this.#renewDetails(snapshot.state, model.nodes)])
    const sample = sampleOf(snapshot.time, model.nodes)
    if (this.#samples.push(sample) > SAMPLES_MAX) this.#samples.shift()
    const {state} = model
    return {
      clusterId: state?.clusterId ?? '',
      backup: this.#eventsProblem === '' && state ? this.#backup : null,
      verdict: snapshot.state
        ? this.#verdictOf(snapshot.state)
        : {health: 'unreachable', problems: [], notes: [snapshot.error!]},
      nodes: model.nodes.map((node) => nodeOf(node, state!)),
      buckets: {
        ranges: state?.ranges ?? [],
        wantedCopies: state?.wantedCopies ?? 1,
        hasMajority: state?.hasLease ?? false,
      },
      moves:
        state?.moves.map(({kind, from, to, count}) => ({
          kind,
          from: nameIn(state, from),
          to: nameIn(state, to),
          count,
        })) ?? [],
      databases: state && databasesOf(state, this.#details),
      events: this.#eventsProblem || this.#events,
      slowLog: this.#details.slowLog,
      indexes: this.#details.indexes,
      samples: [sample],
    }
  }

  async #readEvents(): Promise<void> {
    try {
      const news = await this.#history.next()
      for (const {time, text} of news.filter(({kind}) => kind === 'backup'))
        this.#backup = text.includes(WAS_WRITTEN) ? {time, hasFailed: false} : {...this.#backup, hasFailed: true}
      const events = [...news.reverse(), ...this.#events]
      this.#events = events.sort((a, b) => b.time - a.time).slice(0, EVENTS_MAX)
      this.#eventsProblem = ''
    } catch (error) {
      if (!(error instanceof KvError)) throw error
      if (error.code === 'E_REPLY') this.#eventsProblem = `${error.message} ${error.hint ?? ''}`
    }
  }

  async #renewDetails(state: ClusterState, nodes: readonly TopNode[]): Promise<void> {
    const statuses = nodes.map(({id, status}) => id + status).join() + state.leader
    const isChanged = statuses !== this.#detailed.statuses
    // A passing disagreement of the nodes must not stay on the page.
    const ageMsMax = this.#details.problems.length > 0 ? 2 * LOOK_MS : DETAILS_MS
    if (!isChanged && performance.now() - this.#detailed.atMs < ageMsMax) return
    this.#detailed = {atMs: performance.now(), statuses}
    const keep = (part: Partial<Details>): void => {
      if (this.#detailed.statuses === statuses) this.#details = {...this.#details, ...part}
    }
    const reading = Promise.all([
      checkMembers(state, this.link, this.#flags).then(keep),
      listDatabases(state, this.link).then((databases) => keep({databases})),
      Promise.all(state.members.map(({id}) => this.#poller.send(id, ['INFO', 'databases']))).then((replies) =>
        keep({uses: addUpDatabases(replies)}),
      ),
      readSlowLog(this.#poller, state.members).then((slowLog) => keep({slowLog})),
      readIndexes(this.#poller, state).then((indexes) => keep({indexes})),
    ])
    await Promise.race([reading, sleep(isChanged ? DETAILS_WAIT_MS : 0)])
  }

  #verdictOf(state: ClusterState): Verdict {
    const problems = [...problemsFor(state, this.#flags, this.link.address), ...this.#details.problems]
    const shown = rootCauses(byCause(problems)).map(({text, command}) => ({text, command: shownCommand(command)}))
    return {health: healthOf(problems), problems: shown, notes: this.#details.notes}
  }
}

function nameIn(state: ClusterState, id: string | null): string {
  const member = memberById(state, id)
  return member ? addressOf(member) : 'none'
}

/**
 * Only the figures come from the details. Masters and replicas come from the newer state, so that they agree with
 * the rest of the frame.
 */
function databasesOf(state: ClusterState, {databases: rows, uses}: Details): Frame['databases'] {
  if (!rows) return null
  const shown = rows.filter(({db, kind, keys}) => db === 0 || kind !== 'ordinary' || keys !== 0)
  return shown.map(({db, keys}) => {
    const {bucket, master, replicas} = placeOf(state, db)
    const {bytes = 0, maxBytes = 0, requests = 0, evictions = 0} = uses.get(db) ?? {}
    const figures = {db, keys, bytes, maxBytes, requests, evictions}
    if (bucket === null)
      return {
        ...figures,
        master: 'spread over all',
        replicas: Array.from({length: state.wantedCopies - 1}, () => 'any'),
      }
    return {...figures, master: nameIn(state, master), replicas: replicas.map((id) => nameIn(state, id))}
  })
}

function requestsOf({opsPerSecond, commands}: TopNode): number | null {
  if (opsPerSecond === null) return null
  return commands.reduce((sum, {command, callsPerSecond}) => sum + (isMonitoring(command) ? 0 : callsPerSecond), 0)
}

function nodeOf(node: TopNode, state: ClusterState): FrameNode {
  const {id, address, role, status, masters, copies, p99Us, memoryBytes, memoryMaxBytes, savedBytes, keys, clients} =
    node
  const statistics = {
    requestsPerSecond: requestsOf(node),
    p99Us,
    memoryBytes,
    memoryMaxBytes,
    savedBytes,
    keys,
    clients,
  }
  const load = {cpuShare: node.cpuShare, diskBytes: node.diskBytes, replicationLagBytes: node.replicationLagBytes}
  return {id, address, slot: memberById(state, id)!.slot, role, status, masters, copies, ...statistics, ...load}
}

function sampleOf(time: number, nodes: readonly TopNode[]): Sample {
  const over = (read: (node: TopNode) => number | null, join: (a: number, b: number) => number): number | null => {
    const values = nodes.flatMap((node) => read(node) ?? [])
    return values.length === 0 ? null : values.reduce((a, b) => join(a, b))
  }
  const add = (a: number, b: number): number => a + b
  return {
    time,
    requestsPerSecond: over(requestsOf, add),
    p50Us: over(({p50Us}) => p50Us, Math.max),
    p99Us: over(({p99Us}) => p99Us, Math.max),
    memoryBytes: over(({memoryBytes}) => memoryBytes, add),
  }
}
