/**
 * The errors that users see. Each has a stable code. The CLI maps the code to an exit code, and prints what happened,
 * why, and what to type next. Wire errors (`-ERR ...`) are defined with the commands, not here.
 */

/** Exit codes of every `kv` command; src/docs/errors.md says what each means. */
export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 2,
  unhealthy: 3,
  notFound: 4,
  cannotConnect: 5,
  refused: 6,
  partial: 7,
  violation: 8,
  respawn: 75,
  timeout: 124,
  unknownCommand: 127,
  interrupted: 130,
} as const

export interface ErrorKind {
  readonly exitCode: number
  /** One sentence that describes when the error occurs. */
  readonly when: string
}

/** Every error code that `kv` can print. A test compares this table with the docs, both ways. */
export const ERROR_KINDS = {
  E_USAGE: {exitCode: EXIT.usage, when: 'A flag or an argument is missing, unknown or malformed.'},
  E_CONFIG: {
    exitCode: EXIT.usage,
    when: 'The configuration file cannot be read or has a mistake, or the node would lack a protection.',
  },
  E_PORT_IN_USE: {exitCode: EXIT.failed, when: 'Another process listens on the port.'},
  E_JOIN: {
    exitCode: EXIT.cannotConnect,
    when: 'None of the --join addresses answers as a kv node, or the cluster refuses this node.',
  },
  E_ADDRESS: {exitCode: EXIT.failed, when: 'The host to listen on is not an address of this machine.'},
  E_DATA_DIR: {exitCode: EXIT.failed, when: 'The data dir cannot be created, read or written.'},
  E_DATA_DIR_IN_USE: {exitCode: EXIT.failed, when: 'A running node uses the data dir.'},
  E_LEVEL: {
    exitCode: EXIT.failed,
    when: "A node needs a newer kv for its cluster's feature level, or the cluster needs an offline upgrade.",
  },
  E_SAVEFILE: {exitCode: EXIT.failed, when: 'The savefile is truncated, damaged, not a kv savefile, or too new.'},
  E_BACKUP: {
    exitCode: EXIT.failed,
    when: 'A backup cannot be taken or written; or it is truncated, damaged or too new.',
  },
  E_REDIS_FILE: {
    exitCode: EXIT.failed,
    when: 'An RDB or append-only file is truncated, damaged or too new, or cannot be read or written.',
  },
  E_UNSUPPORTED: {
    exitCode: EXIT.failed,
    when: 'The data has something that its destination cannot hold, such as a module type; nothing was written.',
  },
  E_RAFT_STORE: {
    exitCode: EXIT.failed,
    when: 'The Raft state in the data dir is damaged, or cannot be read or written.',
  },
  E_LOG: {exitCode: EXIT.failed, when: 'There is no data log in the folder, or it cannot be read or written.'},
  E_LOG_IN_USE: {exitCode: EXIT.failed, when: 'A running process writes the data log.'},
  E_LOG_FOREIGN: {exitCode: EXIT.failed, when: 'The data log, or one of its segments, belongs to another cluster.'},
  E_LOG_FORMAT: {
    exitCode: EXIT.failed,
    when: 'The data log was written by another version of kv, in a format that this version cannot read.',
  },
  E_LOG_MISSING: {exitCode: EXIT.failed, when: 'A segment of the data log is missing.'},
  E_LOG_DAMAGED: {exitCode: EXIT.failed, when: 'The data log is damaged.'},
  E_CONNECT: {exitCode: EXIT.cannotConnect, when: 'Nothing answers at the address.'},
  E_CLOSED_UNSENT: {
    exitCode: EXIT.cannotConnect,
    when: 'The connection was closed before the request was sent: it was not executed.',
  },
  E_CLOSED_MAYBE: {
    exitCode: EXIT.failed,
    when: 'The connection was closed while the request was in flight: it may or may not have been executed.',
  },
  E_TIMEOUT: {exitCode: EXIT.timeout, when: 'An answer did not come in time.'},
  E_REPLY: {exitCode: EXIT.failed, when: 'The node answered with an error.'},
  E_PROTOCOL: {exitCode: EXIT.failed, when: 'The server does not speak RESP, or violated the protocol.'},
  E_AUTH: {exitCode: EXIT.failed, when: 'The node requires a password, or rejected the user or password.'},
  E_TLS: {
    exitCode: EXIT.failed,
    when: 'A certificate or key cannot be used or is not trusted, or only one side speaks TLS.',
  },
  E_PARTIAL: {exitCode: EXIT.partial, when: 'The operation partly succeeded and partly failed.'},
  E_CONFLICT: {
    exitCode: EXIT.failed,
    when: 'Other clients changed the keys of a transaction on every attempt; nothing was applied.',
  },
  E_INTERRUPTED: {exitCode: EXIT.interrupted, when: 'Ctrl-C, or the caller gave up.'},
  E_UNKNOWN_COMMAND: {exitCode: EXIT.unknownCommand, when: 'There is no such `kv` command.'},
  E_INTERNAL: {exitCode: EXIT.failed, when: 'A bug in `kv`; the message says where.'},
  E_NOT_FOUND: {exitCode: EXIT.notFound, when: 'There is no such node or user in the cluster, or no such context.'},
  E_CONTEXT: {exitCode: EXIT.failed, when: 'The contexts file is damaged, or cannot be read or written.'},
  E_REFUSED: {exitCode: EXIT.refused, when: 'The action needs --yes.'},
  E_NO_MEMORY: {exitCode: EXIT.refused, when: 'The node has no room for the buckets below its memory limit.'},
  E_TARGET: {
    exitCode: EXIT.failed,
    when: 'The target of a restore, a replay or an import is not empty, or cannot take the data; nothing was written.',
  },
  E_MIGRATION: {
    exitCode: EXIT.failed,
    when: 'A migration cannot begin or go on; the message says in which state it has left the old server.',
  },
  E_RESTORE: {
    exitCode: EXIT.failed,
    when: 'A restore cannot begin or finish; the message says what it has left in the cluster.',
  },
  E_REPLAY_STATE: {
    exitCode: EXIT.failed,
    when: 'The progress file of a replay cannot be used.',
  },
  E_REPORT: {
    exitCode: EXIT.failed,
    when: 'The folder for the report of `kv chaos` cannot be written, or its disk is full.',
  },
  E_TEMP_FILE: {exitCode: EXIT.failed, when: 'Temporary files cannot be written or read.'},
} as const satisfies Record<string, ErrorKind>

export type ErrorCode = keyof typeof ERROR_KINDS

/** An operational error, with a code, a message that gives the cause, and a hint at the fix. */
export class KvError extends Error {
  override readonly name: string = this.constructor.name
  readonly code: ErrorCode
  /** The command or step that the user should try next, if there is one. */
  readonly hint: string | undefined

  constructor(code: ErrorCode, message: string, hint?: string) {
    super(message)
    this.code = code
    this.hint = hint
  }

  get exitCode(): number {
    return ERROR_KINDS[this.code].exitCode
  }
}
