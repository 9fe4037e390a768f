/** The sections of `kv node start --help`. A flag that is not listed keeps its own group, or comes last. */

const GROUPS: Readonly<Record<string, readonly string[]>> = {
  COMMON: [
    'port',
    'standalone-port',
    'data-dir',
    'memory-only',
    'join',
    'spread',
    'host',
    'max-memory',
    'max-memory-policy',
    'cores',
    'config',
  ],
  CLUSTER: ['bootstrap-expect', 'replicas', 'min-replicas', 'fsync', 'zone', 'voter-only', 'announce', 'peer-port'],
  CLIENT: ['databases', 'max-clients', 'idle-timeout', 'tcp-keepalive', 'unix-socket', 'unix-socket-mode'],
  STOP: ['on-stop', 'max-away', 'redirect-time', 'save-file'],
  LOAD: ['load', 'accept-loss', 'ignore-dump', 'cluster-keys', 'skip-unsupported'],
  SENTINEL: ['sentinel-port', 'sentinel-name', 'sentinel-password-file', 'sentinel-open', 'replica-port'],
  MONITORING: ['admin-port', 'admin-host', 'log-level'],
  SECURITY: ['password-file', 'secret-file', 'acl-file', 'standalone-tls-port'],
}

export function grouped<Flags extends Record<string, {readonly helpGroup?: string}>>(flags: Flags): Flags {
  const groupOf = new Map(Object.entries(GROUPS).flatMap(([group, names]) => names.map((name) => [name, group])))
  const names = [...new Set([...groupOf.keys(), ...Object.keys(flags)])]
  const entries = names.map((name) => [
    name,
    {...flags[name], helpGroup: groupOf.get(name) ?? flags[name]!.helpGroup ?? 'OTHER'},
  ])
  return Object.fromEntries(entries) as Flags
}
