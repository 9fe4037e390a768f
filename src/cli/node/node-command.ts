/** What the commands that start a node do alike: keep it in the foreground, and say where it is, to a person or as events. */
import {flushCompileCache} from 'node:module'
import {BaseCommand} from '../framework/base-command.ts'
import {makeLogger} from '../output/logger.ts'
import {outliveReader} from '../output/closed-pipe.ts'
import {runNode, type StartNode} from './run.ts'
import type {NodeFlags} from './node-flags.ts'
import type {NodeOptions, RunningNode} from '../../node/options.ts'

export abstract class NodeCommand extends BaseCommand {
  /** Resolves when the node has ended; its exit code is the process'. `banner`: what a person sees when it is ready. `starter`: instead of `startNode`. Errors: those of `startNode`. */
  protected async keepRunning(
    node: NodeOptions,
    flags: Pick<NodeFlags, 'log-level' | 'stop-with-parent'>,
    banner: (node: RunningNode) => string,
    starter?: StartNode,
  ): Promise<void> {
    outliveReader()
    const log = await makeLogger(flags['log-level'])
    const isBoundToParent = flags['stop-with-parent']
    const isJson = this.jsonEnabled()
    // The node brings the whole engine, which no other command should load.
    const start = starter ?? (await import('../../node/node.ts')).startNode
    // Node.js would write the compiled code only at a graceful exit, and a start after a crash is the one that must be fast.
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
