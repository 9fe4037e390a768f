/** The definitions that nodes and `kv config` share: the names of settings, and the reply of CLUSTER SETTINGS. */

/** One setting of one node. */
export interface SettingReport {
  readonly name: string
  /** For a secret, this shows only whether one is set. */
  readonly value: string
  /**
   * `cluster`: the cluster stores the value. `node`: CONFIG SET changed it on this node alone. `start`: it has an
   * `origin`.
   */
  readonly source: 'cluster' | 'node' | 'start' | 'default'
  /** The flag, variable or line that gave the node a value at its start. */
  readonly origin?: string
  /** The value from `origin`, if the node now uses another. */
  readonly overridden?: string
  /** All nodes that hold data should have the same value. */
  readonly isCommon: boolean
}

/** Some settings have two names, because Redis or Valkey renamed them. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['lua-time-limit', 'busy-reply-threshold'],
  ['commandlog-execution-slower-than', 'slowlog-log-slower-than'],
  ['commandlog-slow-execution-max-len', 'slowlog-max-len'],
])

/** Returns the canonical name, which is the same for both names of a setting. */
export function mainName(name: string): string {
  return ALIASES.get(name) ?? name.replace('ziplist', 'listpack').replace('min-slaves', 'min-replicas')
}

/** Nodes and the commands of `kv` need these, so only a user's rules can deny them. */
const NEEDED_COMMANDS = /^(acl|auth|client|cluster|command|config|hello|info|ping|select|shutdown|kv\w+)$/

/** True if the setting disabled-commands may name this command. `name`: in lower case. */
export function mayDisable(name: string): boolean {
  return !NEEDED_COMMANDS.test(name)
}
