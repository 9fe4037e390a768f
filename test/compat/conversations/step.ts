/** The parts of a conversation. A step is what clients do before the test waits for both servers and compares them. */

/** Stands for the id or the address of the named client, which differ between the servers. */
export type Placeholder = {readonly idOf: string} | {readonly addressOf: string}
export type Word = string | number | Placeholder

export interface Request {
  readonly words: readonly Word[]
  /** Bytes to send in place of the encoded words: an inline command, or a protocol error. */
  readonly raw?: string
  /** How many replies the request gets unless it fails. The default is 1. */
  readonly replyCount?: number
  /** `type`: the value is not determined, as that of CLIENT ID. `sorted`: the order of the elements is not. */
  readonly compare?: 'type' | 'sorted'
  /** The request may block. `briefly`: the step lasts until its timeout has run out. */
  readonly blocks?: 'briefly' | 'until woken'
  /** For an EXEC after WATCH: the whole transaction, which an application sends again when it is aborted. */
  readonly transaction?: readonly Request[]
}

export interface Send {
  readonly kind: 'send'
  readonly client: string
  readonly requests: readonly Request[]
  /** `whole`: one write. `paced`: one request each millisecond. Otherwise the bytes are cut at random places. */
  readonly delivery?: 'whole' | 'paced'
  /** The client keeps so many of the last bytes, and sends them first in its next step. */
  readonly keptBytes?: number
  /** The client does this right after its last write, without waiting for a reply. */
  readonly ending?: 'close' | 'half-close' | 'reset'
}

export type Action =
  | Send
  | {readonly kind: 'connect' | 'stop reading' | 'read again'; readonly client: string}
  | {readonly kind: 'configure'; readonly setting: string; readonly value: string}

export interface Step {
  /** Actions of different clients, which run at the same time. */
  readonly actions: readonly Action[]
  /** The step lasts until these keys have expired. */
  readonly expiring?: readonly string[]
  /** The step lasts until the server has closed these clients. */
  readonly closing?: readonly string[]
  /** The step may take many seconds on a busy machine. */
  readonly isLarge?: boolean
}

export function request(...words: Word[]): Request {
  return {words}
}

export function send(client: string, requests: readonly Request[], how: Partial<Send> = {}): Step {
  return {actions: [{kind: 'send', client, requests, ...how}]}
}

export function act(client: string, kind: 'connect' | 'stop reading' | 'read again'): Step {
  return {actions: [{kind, client}]}
}

/** An operator changes a setting, on a connection that is no part of the conversation. */
export function configure(setting: string, value: string): Step {
  return {actions: [{kind: 'configure', setting, value}]}
}

export function sendsOf({actions}: Step): Send[] {
  return actions.filter((action) => action.kind === 'send')
}
