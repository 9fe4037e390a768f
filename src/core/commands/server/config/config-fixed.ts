/**
 * Redis parameters that cannot be changed in kv. Those with a value describe what kv does, and accept only that value,
 * because test suites, frameworks and scripts set them. Those without a value concern features that kv lacks. Each
 * gives a reason, because a user who sets one expects an effect.
 */
import {FAILURE_TIMEOUT_MS} from '../../../../constants.ts'
import {SAMPLES} from '../../../cluster/reclaim/candidates.ts'
import {parseBytes, type Setting} from './setting-value.ts'

interface FixedSetting {
  /** Null: the parameter has no value, and CONFIG GET does not find it. */
  readonly value: string | null
  readonly why: string
  /** The value is a limit that kv stays well within, so any larger one is accepted too. */
  readonly isLimit?: boolean
  /** CONFIG GET finds the parameter only by its exact name, because it is for Redis' own tests. */
  readonly isHidden?: boolean
}

type Values = Readonly<Record<string, string | number>>

const WITH_VALUES: readonly (readonly [why: string, values: Values])[] = [
  ['old files of a journal go when it is larger than twice the data', {'auto-aof-rewrite-percentage': 100}],
  ['a journal holds records from its first byte on', {'aof-use-rdb-preamble': 'no'}],
  ['the savefile is written by SAVE, BGSAVE and a graceful stop, not on a schedule', {save: ''}],
  ['a save that failed does not stop writes', {'stop-writes-on-bgsave-error': 'no'}],
  ['savefiles always have checksums and are not compressed', {rdbchecksum: 'yes', rdbcompression: 'no'}],
  ['the cluster port has one database', {databases: 1}],
  ['every node is a cluster, if only of one', {'cluster-enabled': 'yes'}],
  [
    'buckets that have a master are served, whatever became of others',
    {'cluster-require-full-coverage': 'no', 'cluster-allow-reads-when-down': 'no'},
  ],
  [
    'a master that is silent for so long is replaced; lease-ms decides how soon one whose process has ended is',
    {'cluster-node-timeout': FAILURE_TIMEOUT_MS},
  ],
  [
    'the cluster decides where replicas go and which one is promoted',
    {
      ...{'cluster-allow-replica-migration': 'yes', 'cluster-replica-no-failover': 'no'},
      ...{'cluster-slave-no-failover': 'no', 'cluster-preferred-endpoint-type': 'ip'},
    },
  ],
  ['kv always samples the same number of keys for an eviction', {'maxmemory-samples': SAMPLES}],
  [
    'memory is always freed in steps between requests',
    {
      ...{'lazyfree-lazy-eviction': 'yes', 'lazyfree-lazy-expire': 'yes', 'lazyfree-lazy-server-del': 'yes'},
      ...{'lazyfree-lazy-user-del': 'yes', 'lazyfree-lazy-user-flush': 'yes'},
      ...{'replica-lazy-flush': 'yes', 'slave-lazy-flush': 'yes'},
    },
  ],
  ['pages are always emptied and given back between requests', {activedefrag: 'yes', activerehashing: 'yes'}],
  ['the heartbeat is fixed, and work between requests does not wait for it', {hz: 10, 'dynamic-hz': 'no'}],
  ['one thread serves all clients: add nodes instead', {'io-threads': 1, 'io-threads-do-reads': 'no'}],
  ['nodes join a cluster, which decides what each has copies of: kv node start --join', {replicaof: '', slaveof: ''}],
  ['only masters write', {'replica-read-only': 'yes', 'slave-read-only': 'yes'}],
  ['masters evict, and replicas follow them', {'replica-ignore-maxmemory': 'yes', 'slave-ignore-maxmemory': 'yes'}],
  [
    'a client that sent READONLY is answered by the replica',
    {'replica-serve-stale-data': 'yes', 'slave-serve-stale-data': 'yes'},
  ],
  ['nodes know each other by their secret (kv node start --secret-file)', {masterauth: '', masteruser: ''}],
  ['kv loads no modules', {'enable-module-command': 'no'}],
  ['sharded channels of a bucket are served while the bucket is', {'cluster-allow-pubsubshard-when-down': 'no'}],
  ['there are no settings that only some may change', {'enable-protected-configs': 'no'}],
  [
    'what started the process looks after it and its output',
    {daemonize: 'no', supervised: 'no', pidfile: '', logfile: '', 'syslog-enabled': 'no', 'oom-score-adj': 'no'},
  ],
]

/** The lag, in whole seconds, that an in-sync replica may have. */
const LAG_LIMIT = {value: '1', why: 'a replica that is in sync has every change', isLimit: true}

/** For parameters that slow Redis down on purpose. */
const NO_DELAY = {value: '0', why: 'savefiles are written and read as fast as it goes', isHidden: true}

const WITHOUT: readonly (readonly [why: string, names: string])[] = [
  [
    'there is no append-only file; replicas on other nodes and a data log (kv log start) keep every change',
    'appendfilename appenddirname no-appendfsync-on-rewrite auto-aof-rewrite-min-size aof-load-truncated ' +
      'aof-rewrite-incremental-fsync aof-timestamp-enabled aof-disable-auto-gc',
  ],
  ['eviction takes as long as it must, in steps', 'maxmemory-eviction-tenacity'],
  [
    'expiry and defragmentation take what time requests leave',
    'active-expire-effort active-defrag-ignore-bytes active-defrag-threshold-lower active-defrag-threshold-upper ' +
      'active-defrag-cycle-min active-defrag-cycle-max active-defrag-max-scan-fields',
  ],
  [
    "replicas are kept by kv's own replication, which has nothing to adjust: kv cluster status shows it",
    'repl-timeout repl-backlog-size repl-backlog-ttl repl-disable-tcp-nodelay repl-diskless-sync ' +
      'repl-diskless-sync-delay repl-diskless-sync-max-replicas repl-diskless-sync-period repl-diskless-load ' +
      'repl-ping-replica-period repl-ping-slave-period replica-announced replica-announce-ip replica-announce-port ' +
      'slave-announce-ip slave-announce-port replica-priority slave-priority replica-ignore-disk-write-errors ' +
      'propagation-error-behavior rdb-del-sync-files cluster-migration-barrier cluster-replica-validity-factor ' +
      'cluster-slave-validity-factor cluster-link-sendbuf-limit',
  ],
  ['the process manager limits how long a graceful stop takes', 'shutdown-timeout'],
  [
    'one certificate serves all ports and is read again when it changes: kv node start --tls-cert',
    'tls-ca-cert-dir tls-ciphers tls-ciphersuites tls-client-cert-file ' +
      'tls-client-key-file tls-client-key-file-pass tls-cluster tls-dh-params-file tls-key-file-pass ' +
      'tls-prefer-server-ciphers tls-protocols tls-replication tls-session-cache-size tls-session-cache-timeout ' +
      'tls-session-caching cluster-announce-tls-port',
  ],
  [
    'nodes are known by one address: kv node start --announce',
    'cluster-announce-hostname cluster-announce-human-nodename cluster-announce-port cluster-announce-bus-port ' +
      'cluster-port bind-source-addr',
  ],
  ['the data dir has what the node keeps of its cluster: kv node start --data-dir', 'cluster-config-file'],
  [
    'what started the process looks after it and its output',
    'always-show-logo aof_rewrite_cpulist bgsave_cpulist bio_cpulist server_cpulist crash-log-enabled ' +
      'crash-memcheck-enabled disable-thp ignore-warnings oom-score-adj-values proc-title-template set-proc-title ' +
      'socket-mark-id syslog-facility syslog-ident unixsocketperm locale-collate',
  ],
  ['new connections are accepted as they come', 'max-new-connections-per-cycle max-new-tls-connections-per-cycle'],
  ["there is no crash report with a client's arguments", 'hide-user-data-from-log'],
  ['savefiles are written in small steps anyway', 'rdb-save-incremental-fsync'],
  ['SIGTERM and SIGINT stop the node gracefully', 'shutdown-on-sigterm shutdown-on-sigint'],
  ["there is no jemalloc: MEMORY DOCTOR describes kv's memory", 'jemalloc-bg-thread'],
  ['a payload of RESTORE is always checked in full', 'sanitize-dump-payload'],
]

const ROWS = new Map<string, FixedSetting>([
  ...WITH_VALUES.flatMap(([why, values]) =>
    Object.entries(values).map(([name, value]) => [name, {value: String(value), why}] as const),
  ),
  ['key-load-delay', NO_DELAY],
  ['rdb-key-save-delay', NO_DELAY],
  ['min-replicas-max-lag', LAG_LIMIT],
  ['min-slaves-max-lag', LAG_LIMIT],
  ...WITHOUT.flatMap(([why, names]) => names.split(' ').map((name) => [name, {value: null, why}] as const)),
])

export const FIXED: ReadonlyMap<string, Setting> = new Map(
  [...ROWS].map(([name, row]) => [name, {scope: 'fixed', get: () => row.value, set: (value) => setFixed(row, value)}]),
)

/** The fixed parameters that CONFIG GET finds by a pattern. */
export const FIXED_SHOWN = [...ROWS]
  .filter(([, {value, isHidden}]) => value !== null && !isHidden)
  .map(([name]) => name)

/** Null if the parameter already has this value. Otherwise the error, in Redis' words where it has any. */
function setFixed({value, why, isLimit = false}: FixedSetting, wanted: string): string | null {
  if (value === 'yes' || value === 'no') {
    if (!/^(yes|no)$/i.test(wanted)) return "argument must be 'yes' or 'no'"
    if (wanted.toLowerCase() === value) return null
  }
  if (wanted === value) return null
  if (value !== null && /^\d+$/.test(value)) {
    const number = parseBytes(wanted)
    if (Number.isNaN(number)) return "argument couldn't be parsed into an integer"
    if (number === Number(value) || (isLimit && number > Number(value))) return null
  }
  return `can't set immutable config: ${why}`
}
