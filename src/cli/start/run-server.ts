/** Runs `kv start` in the foreground: takes its folder and port, starts its processes, and stops them on a signal. */
import {existsSync} from 'node:fs'
import {rm} from 'node:fs/promises'
import {resolve} from 'node:path'
import {formatAddress} from '../../base/address.ts'
import {tryPort} from '../../node/listen.ts'
import {makeScratchDir} from '../../supervisor/folders.ts'
import {DEFAULT_DATA_DIR, noteServer, serverIn, type ServerNote} from '../connection/local-server.ts'
import {dumpMarks, refuseNewDump} from '../config/found-dump.ts'
import {onStopSignals} from '../framework/stop-signals.ts'
import {Progress} from '../output/progress.ts'
import {LocalCluster, type LocalProcess} from './local-cluster.ts'
import {lockDataDir, nodeCount} from './local-folder.ts'
import {seatsOf, type Blueprint} from './seats.ts'
import {blueprintOf, serverOptions, type ServerFlags} from './server-flags.ts'
import {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import {levelNote} from '../cluster/upgrade.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeExit} from '../../node/options.ts'
import type {StartSources} from '../config/start-sources.ts'

export interface ServerStarted {
  readonly event: 'started'
  readonly url: string
  readonly host: string
  readonly port: number
  readonly pid: number
  readonly dataDir: string
  readonly processes: readonly ProcessLine[]
}

export interface ProcessLine extends Pick<LocalProcess, 'name' | 'kind' | 'pid'> {
  readonly address: string
}

export type ServerEvent =
  | ServerStarted
  | ({readonly event: 'restarted'} & ProcessLine)
  | {readonly event: 'stopping'; readonly cause: string}
  | ({readonly event: 'stopped'} & NodeExit)

export interface ServerRun {
  readonly flags: ServerFlags
  readonly sources: StartSources
  readonly isJson: boolean
  readonly log: NodeLog
  readonly tell: (event: ServerEvent) => void
}

/** Resolves when all processes have ended. Errors: those of the flags, the folder, the port and a node's start. */
export async function runServer(run: ServerRun): Promise<NodeExit> {
  const {flags, isJson, log, tell} = run
  const starting = new AbortController()
  let stop = (_cause: string): void => starting.abort()
  using _signals = onStopSignals((cause) => stop(cause))
  await using held = new AsyncDisposableStack()
  const blueprint = await prepare(run, held)
  const {dataDir} = blueprint.server
  const progress = new Progress()
  const hooks = {
    onProgress: (text: string) => progress.update(() => text),
    onRestarted: (one: LocalProcess) => tell({event: 'restarted', ...lineOf(one)}),
  }
  const surroundings = {logLevel: flags['log-level'], isJson, scratchDir: flags.temporary ? dataDir : null}
  const cluster = new LocalCluster(blueprint, await seatsOf(blueprint, log), surroundings, hooks, log)
  const note = (more: Partial<ServerNote>): Promise<void> =>
    noteServer(dataDir, {...noteOf(cluster.processes, run), ...more}).catch((error: unknown) =>
      log.warn({error: String(error)}, 'other kv commands need --node, because the data dir cannot be written'),
    )
  // The ports of a restart are known, and a command that waits for the server must not take it for another one.
  const past = serverIn(dataDir)
  if (past) await note({node: knownAddresses(cluster.processes) || past.node})
  await cluster.start(starting.signal).finally(() => progress.done())
  stop = (cause) => {
    tell({event: 'stopping', cause})
    cluster.stop(cause)
  }
  const {address, processes} = cluster
  const url = `redis://${formatAddress(address)}`
  await note({url})
  if (!flags.temporary)
    held.defer(() => note({pid: undefined, dumps: dumpMarks(run.sources.dumpsOf(blueprint.server))}))
  tell({
    event: 'started',
    url,
    ...address,
    pid: process.pid,
    dataDir: resolve(dataDir),
    processes: processes.map(lineOf),
  })
  if (!flags.temporary) await warnOfLevel(processes, blueprint, log)
  return await cluster.stopped
}

/** Whatever must be released at the end goes into `held`. A mistake in the flags or a busy port creates no folder. */
async function prepare({flags, sources, log}: ServerRun, held: AsyncDisposableStack): Promise<Blueprint> {
  const dataDir = flags.temporary ? await makeScratchDir('kv-temporary-') : (flags['data-dir'] ?? DEFAULT_DATA_DIR)
  if (flags.temporary) held.defer(() => rm(dataDir, {recursive: true, force: true}))
  const lock = async (): Promise<unknown> => held.adopt(await lockDataDir(dataDir, log), (one) => one.release())
  const server = await serverOptions(flags, dataDir, sources)
  // A second start in the same folder should hear about the first, and not about its port.
  const isThere = existsSync(dataDir)
  if (isThere) await lock()
  if (!flags['ignore-dump']) refuseNewDump(sources.dumpsOf(server), serverIn(dataDir)?.dumps, dataDir)
  await tryPort(server.host, flags.port)
  if (!isThere) await lock()
  const blueprint = blueprintOf(server, await nodeCount(dataDir, flags.nodes, log), flags)
  sources.logNotes(log)
  return blueprint
}

/** The data dir of an earlier version keeps its feature level, so that its user can still go back. */
async function warnOfLevel(processes: readonly LocalProcess[], {server}: Blueprint, log: NodeLog): Promise<void> {
  const nodes = processes.flatMap(({kind, address}) => (kind === 'node' ? address : []))
  using link = new ClusterLink(nodes, {password: server.password})
  // The nodes may want a password that a client has set.
  const text = await link.state().then(levelNote, () => null)
  if (text !== null) log.warn({}, text)
}

function knownAddresses(processes: readonly LocalProcess[]): string {
  const nodes = processes.filter(({kind, address}) => kind === 'node' && address.port !== 0)
  return nodes.map(({address}) => formatAddress(address)).join()
}

function noteOf(processes: readonly LocalProcess[], {flags}: ServerRun): ServerNote {
  const dataLog = processes.find(({kind}) => kind === 'log')
  const passwordFile = flags['password-file']
  return {
    pid: process.pid,
    node: knownAddresses(processes),
    ...(passwordFile !== undefined && {passwordFile: resolve(passwordFile)}),
    ...(dataLog && {logDir: resolve(dataLog.folder)}),
  }
}

function lineOf({name, kind, pid, address}: LocalProcess): ProcessLine {
  return {name, kind, pid, address: formatAddress(address)}
}
