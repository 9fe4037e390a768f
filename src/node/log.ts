/**
 * The interface of a node's logger. pino implements it, and tests pass a silent one. Keys, values and secrets are never
 * logged.
 */
export interface NodeLog {
  /** The log level, by pino's name for it. Absent if the node does not control the level. */
  level?: string
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

export const SILENT_LOG: NodeLog = {debug: () => {}, info: () => {}, warn: () => {}, error: () => {}}
