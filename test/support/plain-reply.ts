/** A raw reply as nested arrays of texts. A map is an array of its keys and values, and an error is an `Error`. */

export type PlainReply = string | null | Error | PlainReply[]

/** `raw`: one complete reply, as Latin-1. */
export function plainReply(raw: string): PlainReply {
  let at = 0
  const next = (): PlainReply => {
    const end = raw.indexOf('\r\n', at)
    const [kind, rest] = [raw[at]!, raw.slice(at + 1, end)]
    at = end + 2
    if (kind === '-') return new Error(rest)
    if (kind === '_' || (rest === '-1' && kind !== ':')) return null
    if ('*>~%'.includes(kind)) return Array.from({length: Number(rest) * (kind === '%' ? 2 : 1)}, next)
    if (kind !== '$' && kind !== '=') return rest
    at += Number(rest) + 2
    return raw.slice(end + 2, at - 2)
  }
  return next()
}
