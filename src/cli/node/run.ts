/**
 * Runs a node in the foreground: starts it, prints its address, forwards signals, and exits with its exit code.
 *
 *   start --> [waiting] --> ready --SIGINT/SIGTERM/SIGHUP--> stopping --second signal--> forced --> stopped
 *
 * stdout carries the banner for a person, or one event per line under `--json`, which is how a parent process learns
 * the port. The log goes to stderr. A reader that closes the pipe (`kv node start | head -1`) must not end the node.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {EXIT} from '../../errors.ts'
import {onStopSignals} from '../framework/stop-signals.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeExit, NodeOptions, RunningNode} from '../../node/options.ts'

const READY_POLL_MS = 100

/** `startNode` of src/node/node.ts; tests hand in their own. */
export type StartNode = (options: NodeOptions, log: NodeLog) => Promise<RunningNode>

export interface NodeUi {
  /** Prints the banner when the node is ready. */
  banner(node: RunningNode): void
  /** One object of the event stream. */
  event(event: NodeEvent): void
  /** The logger that is passed to the node. */
  readonly log: NodeLog
}

export type NodeEvent =
  | {
      readonly event: 'started'
      readonly host: string
      readonly port: number
      readonly nodeId: string
      readonly keysLoaded: number
      /** Null if that port was not requested. */
      readonly adminPort: number | null
      readonly standalonePort: number | null
      /** Absent without --sentinel-port. */
      readonly sentinelPort?: number
      /** Absent without --sentinel-port or --replica-port. */
      readonly replicaPort?: number
      /** Absent without --tls-port. */
      readonly tlsPort?: number
      readonly pid: number
      readonly cores?: RunningNode['cores']
      /** Why the node is not ready yet. Absent if it is ready. */
      readonly waiting?: string
    }
  | {readonly event: 'stopping'; readonly cause: string}
  | {readonly event: 'notStopped'; readonly message: string}
  | {readonly event: 'stopped'; readonly exitCode: number; readonly reason: string}

/** The source of stop signals: the process itself, except in tests. */
export interface StopSource {
  on(event: 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'disconnect', listener: () => void): unknown
  off(event: 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'disconnect', listener: () => void): unknown
}

export interface RunOptions {
  readonly start: StartNode
  readonly node: NodeOptions
  readonly ui: NodeUi
  readonly source: StopSource
  /** Stop when the parent that started us over an IPC channel is gone. */
  readonly isBoundToParent: boolean
}

/** Resolves to the reason and the exit code when the node has stopped. Errors: those of `startNode`. */
export async function runNode(options: RunOptions): Promise<NodeExit> {
  const {ui, source} = options
  const node = await options.start(options.node, ui.log).finally(exitWhileStarting(options))
  const unlisten = listenForStop(node, options)
  const {host, port} = node.address
  const waiting = await node.waitReason()
  ui.event({
    event: 'started',
    host,
    port,
    nodeId: node.nodeId,
    keysLoaded: node.keysLoaded,
    adminPort: node.admin?.port ?? null,
    standalonePort: node.standalone?.port ?? null,
    ...(node.sentinelPort !== undefined && {sentinelPort: node.sentinelPort}),
    ...(node.replicaPort !== undefined && {replicaPort: node.replicaPort}),
    ...(node.tlsPort !== undefined && {tlsPort: node.tlsPort}),
    pid: process.pid,
    ...(node.cores && {cores: node.cores}),
    ...(waiting !== null && {waiting}),
  })
  if (waiting === null || (await becomesReady(node))) ui.banner(node)
  const exit = await node.stopped
  unlisten()
  ui.event({event: 'stopped', exitCode: exit.exitCode, reason: exit.reason})
  // An open IPC channel alone would keep the process alive.
  if (source === process && process.connected) process.disconnect?.()
  return exit
}

/** Resolves to true when the node is ready, or to false if it stops first. */
async function becomesReady(node: RunningNode): Promise<boolean> {
  const stopped = new AbortController()
  void node.stopped.then(() => stopped.abort())
  while (await sleep(READY_POLL_MS, true, {signal: stopped.signal}).catch(() => false))
    if ((await node.waitReason()) === null) return true
  return false
}

/**
 * Lets a signal or the parent's end stop a start, which can wait for other nodes without a limit. By default a signal
 * does not end process 1 of a container, and the parent's end stops no process. Returns a function that removes the
 * listeners.
 */
function exitWhileStarting({source, isBoundToParent}: RunOptions): () => void {
  const exit = (): void => process.exit(EXIT.interrupted)
  const signals = process.pid === 1 ? (['SIGINT', 'SIGTERM'] as const) : []
  const events = [...signals, ...(isBoundToParent && source === process ? (['disconnect'] as const) : [])]
  for (const event of events) source.on(event, exit)
  return () => events.forEach((event) => source.off(event, exit))
}

/** Returns a function that removes the listeners. */
function listenForStop(node: RunningNode, {ui, source, isBoundToParent}: RunOptions): () => void {
  const stop = (cause: string): void => {
    ui.event({event: 'stopping', cause})
    // A stop that fails leaves the node running: its savefile could not be written, and it keeps the data.
    node.stop(cause).catch((error: Error) => {
      // The next signal is no echo of this one, however soon it comes.
      signals[Symbol.dispose]()
      signals = onStopSignals(stop, source)
      ui.event({event: 'notStopped', message: error.message})
      ui.log.error({cause}, error.message)
    })
  }
  // No parent is left to wait for a handover, so the stop is forced.
  const orphaned = (): void => {
    stop('the parent process ended')
    node.stop('the parent process ended').catch(() => undefined)
  }
  let signals = onStopSignals(stop, source)
  if (isBoundToParent) source.on('disconnect', orphaned)
  return () => {
    signals[Symbol.dispose]()
    source.off('disconnect', orphaned)
  }
}
