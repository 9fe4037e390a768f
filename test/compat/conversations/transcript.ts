/** Steps and differences as text. */
import type {Mismatch} from './compare.ts'
import type {Frame} from './frame.ts'
import type {Action, Request, Step, Word} from './step.ts'

const LAST_STEPS = 4
const EARLIER_STEPS = 6

export class Transcript {
  readonly #entries: {readonly clients: readonly string[]; readonly lines: string[]}[] = []

  step(number: number, {actions, closing}: Step): void {
    const clients = actions.flatMap((action) => ('client' in action ? [action.client] : []))
    const texts = [...actions.map(actionText), ...(closing ? [`(the server drops ${closing.join(', ')})`] : [])]
    const lines = texts.map((text) => `${String(number).padStart(5)}  ${text}`)
    this.#entries.push({clients, lines})
  }

  /** Adds what a client has received from Valkey in the last step. */
  received(client: string, frames: readonly Frame[]): void {
    if (frames.length > 0) this.#entries.at(-1)!.lines.push(`         ${client} < ${framesText(frames, 14)}`)
  }

  note(text: string): void {
    this.#entries.push({clients: [], lines: [`       (${text})`]})
  }

  whole(): string[] {
    return this.#entries.flatMap(({lines}) => lines)
  }

  /** The last steps, after the last earlier steps of this client and of the operator. */
  short(client: string): string[] {
    const earlier = this.#entries
      .slice(0, -LAST_STEPS)
      .filter(({clients}) => clients.length === 0 || clients.includes(client))
      .map(({clients, lines}) => lines[Math.max(0, clients.indexOf(client))]!)
    return [...earlier.slice(-EARLIER_STEPS), ...this.#entries.slice(-LAST_STEPS).flatMap(({lines}) => lines)]
  }
}

export function mismatchText(client: string, {wanted, got, equalCount}: Mismatch): string {
  const {kind, request} = (wanted[0] ?? got[0])!
  const subject = request
    ? `the reply to ${requestText(request)}`
    : kind === 'close'
      ? 'the close'
      : `${kind} ${equalCount + 1}`
  return `${client} differs at ${subject}\n  wanted: ${framesText(wanted, 3)}\n  got:    ${framesText(got, 3)}`
}

export function shortened(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}...` : text
}

function actionText(action: Action): string {
  if (action.kind === 'configure') return `operator > CONFIG SET ${action.setting} "${action.value}"`
  if (action.kind !== 'send') return `${action.client} (${action.kind})`
  const {client, requests, keptBytes, ending} = action
  const sent = requests.length > 0 ? `> ${listed(requests, 14, requestText, '; ')}` : !ending && '(the kept bytes)'
  return [client, sent, keptBytes && `(keep ${keptBytes} bytes)`, ending && `(${ending})`].filter(Boolean).join(' ')
}

function requestText({words, raw}: Request): string {
  return raw === undefined ? listed(words, 12, wordText, ' ') : JSON.stringify(raw)
}

function wordText(word: Word): string {
  if (typeof word === 'object') return 'idOf' in word ? `<id of ${word.idOf}>` : `<address of ${word.addressOf}>`
  const text = String(word)
  return /^\S+$/.test(text) ? shortened(text, 40) : JSON.stringify(shortened(text, 140))
}

function framesText(frames: readonly Frame[], count: number): string {
  return listed(frames, count, ({text}) => shortened(text, 200), ', ') || 'nothing'
}

function listed<T>(items: readonly T[], count: number, textOf: (item: T) => string, separator: string): string {
  const more = items.length > count ? [`(${items.length - count} more)`] : []
  return [...items.slice(0, count).map(textOf), ...more].join(separator)
}
