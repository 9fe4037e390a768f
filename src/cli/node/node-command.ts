/**
 * The base of the commands that start a node. It keeps the node in the foreground and reports its address, to a person
 * or as JSON events.
 */
import {flushCompileCache} from 'node:module'
import {BaseCommand} from '../framework/base-command.ts'
import {makeLogger} from '../../node/logger.ts'
import {outliveReader} from '../output/closed-pipe.ts'
import {runNode, type StartNode} from './run.ts'
import type {NodeFlags} from './node-flags.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeOptions, RunningNode} from '../../node/options.ts'

interface Extras {
  /** Replaces `startNode`. */
  readonly starter?: StartNode | undefined
  /** Writes to the log before the node starts. */
  readonly logFirst?: (log: NodeLog) => void
}

export abstract class NodeCommand extends BaseCommand {
  /**
   * Resolves when the node has ended, and sets the exit code. `banner`: what a person sees when it is ready. Errors:
   * those of `startNode`.
   */
  protected async keepRunning(
    node: NodeOptions,
    flags: Pick<NodeFlags, 'log-level' | 'stop-with-parent'>,
    banner: (node: RunningNode) => string,
    {starter, logFirst}: Extras = {},
  ): Promise<void> {
    outliveReader()
    const log = await makeLogger(flags['log-level'], this.jsonEnabled())
    logFirst?.(log)
    const isBoundToParent = flags['stop-with-parent']
    const isJson = this.jsonEnabled()
    // Imported lazily, because the node pulls in the whole engine, which no other command should load.
    const start = starter ?? (await import('../../node/node.ts')).startNode
    // Node.js would write the compiled code only at a graceful exit, and a start after a crash is the one that must be
    // fast.
    flushCompileCache()
    const ui = {
      banner: (running: RunningNode) => {
        if (process.stdout.isTTY) this.print(banner(running))
      },
      event: (event: unknown) => isJson && this.emitJson(event),
      log,
    }
    const exit = await runNode({start, node, ui, source: process, isBoundToParent})
    process.exitCode = exit.exitCode
  }
}
