/**
 * The log of a long-running command, on stderr: JSON lines for machines, sentences on a terminal. Written
 * synchronously, so that the last line before an exit is not lost. Nothing logs keys, values or secrets at info level
 * or above.
 */
import type {LogFn, Logger} from 'pino'
import {logSentence} from './log-sentence.ts'

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** Imports pino lazily, so that commands without a log do not pay for loading it. */
export async function makeLogger(level: LogLevel, isJson = false): Promise<Logger> {
  const {pino} = await import('pino')
  const options = {level, base: {pid: process.pid}}
  if (isJson || !process.stderr.isTTY) return pino(options, pino.destination({fd: 2, sync: true}))
  const {default: pretty} = await import('pino-pretty')
  const colorize = process.env['TERM'] !== 'dumb' && !process.env['NO_COLOR']
  const looks = {destination: 2, sync: true, colorize, singleLine: true, translateTime: 'SYS:HH:MM:ss'}
  const messageFormat = ({core, from, msg}: {core?: number; from?: string; msg?: string}): string => {
    const writer = core === undefined ? from : `Core ${core}`
    return writer === undefined ? `${msg}` : `${writer}: ${msg}`
  }
  return pino({...options, hooks: {logMethod: asSentence}}, pretty({...looks, ignore: 'pid,core,from', messageFormat}))
}

/** Rewrites a log line as a sentence. At the debug level, every line is shown unchanged, with its fields. */
function asSentence(this: Logger, args: Parameters<LogFn>, write: LogFn): void {
  if (this.isLevelEnabled('debug')) return write.apply(this, args)
  const sentence = logSentence(args[0] as Record<string, unknown>, args[1] ?? '')
  if (sentence !== null) write.call(this, sentence)
}
