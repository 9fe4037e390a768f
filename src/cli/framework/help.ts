/** oclif's help, with the commands that a new user needs listed first. */
import {Help} from '@oclif/core'

const FIRST_WEEK: readonly (readonly [command: string, purpose: string])[] = [
  ['start', 'Run a Redis server on this machine. With --nodes 3, a cluster.'],
  ['cluster demo', 'Start a cluster to play with.'],
  ['node start', 'Start one node of a cluster on several machines.'],
  ['proxy', 'Give an application one address that outlasts any node.'],
  ['repl', 'Type Redis commands in a console.'],
  ['cluster check', 'Find out what is wrong, and how to fix it.'],
  ['top', 'Watch the nodes live.'],
  ['events', 'See what has happened.'],
  ['cluster restart', 'Restart the nodes one by one.'],
  ['backup', 'Write all data to one file.'],
  ['restore', 'Restore a backup, or undo a flush.'],
]

export default class KvHelp extends Help {
  override formatRoot(): string {
    const rows = FIRST_WEEK.map(([command, purpose]): [string, string] => [`kv ${command}`, purpose])
    const [title, ...rest] = super.formatRoot().split('\n\n')
    return [title, this.section('START HERE', rows), ...rest].join('\n\n')
  }
}
