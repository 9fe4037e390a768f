/** Maps Redis' setting names to the flags of `kv node start`. */
import {SETTINGS} from './table.ts'

/**
 * The flag for each setting name. The first name for a flag is the one that CONFIG GET uses. The flags that table.ts
 * lacks are listed here if their names differ.
 */
export const FLAG_OF: ReadonlyMap<string, string> = new Map([
  ...Object.values(SETTINGS).flatMap(({names, flag}) => names.map((name) => [name, flag] as const)),
  ...Object.entries({
    bind: 'host',
    dir: 'data-dir',
    appendfsync: 'fsync',
    loglevel: 'log-level',
    unixsocket: 'unix-socket',
    unixsocketperm: 'unix-socket-mode',
    aclfile: 'acl-file',
    'tls-cert-file': 'tls-cert',
    'tls-key-file': 'tls-key',
    'tls-ca-cert-file': 'tls-ca',
    'cluster-announce-ip': 'announce',
    'cluster-announce-hostname': 'announce',
    'replica-announce-ip': 'announce',
    'slave-announce-ip': 'announce',
    'cluster-port': 'peer-port',
    'availability-zone': 'zone',
  }),
])

/** CONFIG GET's name for a flag. Any other word stays as it is. */
export function nameOfFlag(flag: string): string {
  return [...FLAG_OF].find(([, its]) => its === flag)?.[0] ?? flag
}
