/** Turns a line of the log into a sentence for a terminal. The JSON log keeps its messages and fields for programs. */
import {printable} from '../base/monitoring/printable.ts'

type Fields = Readonly<Record<string, unknown>>

const SENTENCE_CHARS_MAX = 2_000
/** Messages that are hidden on a terminal, which shows the events of the cluster's history instead. */
const DETAILS =
  /^(cluster: (leader|admitted|(replica-)?removed|cluster-stop)|peer (dis)?connected|tunnel (opened|closed))$/
const SENTENCES: Readonly<Record<string, (fields: Fields) => string>> = {
  serving: ({host, port}) => `listening on ${shown(host)}:${shown(port)}`,
  'shutting down': ({cause}) => `stopping (${shown(cause)})`,
  'cluster: join-refused': ({reason}) => `the cluster refuses this node: ${shown(reason)}`,
  'cluster: peer-busy': ({peer}) => `node ${shown(peer)} is busy`,
  'cluster: link-broken': ({peer}) => `node ${shown(peer)} has fallen too far behind, and gets its copies again`,
  'left the cluster and stopped': () =>
    'stopped. The other nodes serve all buckets, and the same line brings this one back',
  'stopped for a restart': () => 'stopped for a restart. Its replicas serve its buckets until it returns',
}

/** Returns null for a line that is not shown on a terminal. */
export function logSentence(fields: Fields, message: string): string | null {
  if (DETAILS.test(message)) return null
  const text = Object.hasOwn(SENTENCES, message) ? SENTENCES[message]!(fields) : message + detailsOf(fields)
  const short = text.replace(/\b([0-9a-f]{8})[0-9a-f]{32}\b/g, '$1')
  const line = printable(
    short.replace(/^(?!kv )[a-z](?=[a-z]*(:? |$))/, (first) => first.toUpperCase()),
    SENTENCE_CHARS_MAX,
  )
  const {stack} = fields
  return `${line.replace(/\.?$/, '.')}${typeof stack === 'string' ? `\n${stack}` : ''}`
}

/**
 * Formats the fields as a suffix. Omits false and empty values, and `event`, whose facts are already in the message.
 */
function detailsOf({event: _event, stack: _stack, ...fields}: Fields): string {
  const details = Object.entries(fields).flatMap(([name, value]) => {
    const words = name.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
    if (value === true) return words
    return value || value === 0 ? `${words}: ${shown(value)}` : []
  })
  return details.length === 0 ? '' : ` (${details.join('; ')})`
}

function shown(value: unknown): string {
  if (Array.isArray(value)) return value.map(shown).join(', ')
  if (typeof value !== 'object' || value === null) return String(value)
  return shown(Object.entries(value).map(([name, inner]) => `${name} ${shown(inner)}`))
}
