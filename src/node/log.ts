/**
 * The interface of a node's logger. pino implements it, and tests pass a silent one. Keys, values and secrets are never
 * logged.
 */
export interface NodeLog {
  /** How much is logged, in pino's words; absent: that is not up to the node. */
  level?: string
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

export const SILENT_LOG: NodeLog = {debug: () => {}, info: () => {}, warn: () => {}, error: () => {}}
