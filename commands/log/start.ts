import {Flags} from '@oclif/core'
import {withGuardedPorts} from '../../src/cli/config/open-ports.ts'
import {amountOf, wholeNumber} from '../../src/cli/framework/flags.ts'
import {logBanner} from '../../src/cli/node/banner.ts'
import {NodeCommand} from '../../src/cli/node/node-command.ts'
import {networkOptions, nodeFlags, type NodeFlags} from '../../src/cli/node/node-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {LOG_SEGMENT_BYTES_MAX, LOG_SEGMENT_BYTES_MIN} from '../../src/constants.ts'
import {KvError} from '../../src/errors.ts'
import {DEFAULTS} from '../../src/settings/table.ts'
import type {NodeLog} from '../../src/node/log.ts'
import type {DataLogOptions, NodeOptions} from '../../src/node/options.ts'

export default class LogStart extends NodeCommand {
  static override summary = 'Start a data-log node: it writes every change of the cluster to files.'
  static override description = prose`
    The node joins the cluster and votes, but holds no buckets. For each bucket it writes a snapshot, and then every
    acknowledged change, to a series of files in its folder. After a restart with the same folder it continues the log,
    and gets new snapshots to cover what it missed.

    With --log-ack sync, once the log is in sync, a write is acknowledged only after it is also on the log's disk. If
    the log node dies or lags for a second, the cluster continues without it, and kv cluster check reports that. Writes
    wait for the log again when it has caught up.

    With --keep-days and --keep-bytes, the node deletes old files as soon as they are no longer needed, and asks the
    masters for new snapshots to make that possible. Changes from before the oldest remaining file can no longer be
    replayed.
  `
  static override examples = [
    '<%= config.bin %> log start --join 10.0.0.7:7379 --dir /var/lib/kv/log',
    {
      description: 'Writes survive the loss of every data node:',
      command: '<%= config.bin %> log start --join 10.0.0.7:7379 --dir ./log --log-ack sync',
    },
    {
      description: 'Compress files, and delete old ones:',
      command: '<%= config.bin %> log start --join 10.0.0.7:7379 --dir ./log --keep-days 7 --compress',
    },
  ]
  static override flags = {
    dir: Flags.string({required: true, helpValue: 'dir', description: 'Folder of the log; created if missing.'}),
    'log-ack': Flags.option({
      options: ['async', 'sync'] as const,
      default: 'async' as const,
      description: 'Whether writes wait for the disk of the log.',
    })(),
    'segment-size': Flags.string({default: '64mb', helpValue: 'size', description: 'Start a new file at this size.'}),
    rotate: Flags.option({
      options: ['never', 'daily'] as const,
      default: 'never' as const,
      description: 'Also start a new file each day (UTC).',
    })(),
    compress: Flags.boolean({description: 'Compress finished files (zstd).'}),
    'keep-bytes': Flags.string({
      helpValue: 'size',
      description: 'Delete old files above this total size, once they are no longer needed.',
    }),
    'keep-days': wholeNumber({min: 1, description: 'Delete files older than this, once they are no longer needed.'}),
    ...nodeFlags,
  }

  async run(): Promise<void> {
    const {flags} = await this.parse(LogStart)
    const notes: string[] = []
    const rules = {hostOrigin: '--host', allowsOpenPeers: flags['allow-open-peers'], file: null}
    const options = await withGuardedPorts(nodeOptions(flags), {...rules, note: (text) => notes.push(text)})
    const logFirst = (log: NodeLog): void => notes.forEach((note) => log.warn({}, note))
    await this.keepRunning(options, flags, (node) => logBanner(node, options, this.style), {logFirst})
  }
}

interface LogFlags extends NodeFlags {
  readonly dir: string
  readonly 'log-ack': 'async' | 'sync'
  readonly 'segment-size': string
  readonly rotate: 'never' | 'daily'
  readonly compress: boolean
  readonly 'keep-bytes': string | undefined
  readonly 'keep-days': number | undefined
}

function nodeOptions(flags: LogFlags): NodeOptions {
  return {
    ...DEFAULTS,
    ...networkOptions(flags),
    isVoterOnly: true,
    dataLog: dataLogOptions(flags),
  }
}

function segmentBytesOf(text: string): number {
  const bytes = amountOf('bytes', 'segment-size', text)
  const isRight = bytes >= LOG_SEGMENT_BYTES_MIN && bytes <= LOG_SEGMENT_BYTES_MAX
  if (isRight) return bytes
  throw new KvError('E_USAGE', `--segment-size ${text} is too small or too large.`, 'Write something from 1mb to 1gb.')
}

function dataLogOptions(flags: LogFlags): DataLogOptions {
  const {'keep-bytes': keepBytes, 'keep-days': keepDays} = flags
  return {
    dir: flags.dir,
    ack: flags['log-ack'],
    segmentBytes: segmentBytesOf(flags['segment-size']),
    isDaily: flags.rotate === 'daily',
    isCompressed: flags.compress,
    ...(keepBytes !== undefined && {keepBytes: amountOf('bytes', 'keep-bytes', keepBytes)}),
    ...(keepDays !== undefined && {keepDays}),
  }
}
