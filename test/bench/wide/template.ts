/**
 * Requests whose words have holes for numbers of eight digits:
 *
 *   <K100>   one of 100 numbers, the same in all commands of an operation
 *   <R100>   one of 100 numbers, drawn for each hole
 *   <I>      counts the operations
 */
export type Words = readonly (string | number)[]

/** The text of the number 0. */
export const FIRST = '10000000'
const HOLE = /<([KRI]\d*)>/
const ZERO = 48

interface Hole {
  readonly at: number
  readonly kind: string
  readonly range: number
  readonly operation: number
}

/** Returns a function that fills the holes of `depth` operations again. `count` gives the next number for `<I>`. */
export function template(commands: readonly Words[], depth: number, count: () => number): () => Buffer {
  const holes: Hole[] = []
  let text = ''
  for (let operation = 0; operation < depth; operation++) {
    for (const words of commands) {
      text += `*${words.length}\r\n`
      for (const word of words) {
        const parts = String(word).split(HOLE)
        text += `$${parts.map((part, i) => (i % 2 === 0 ? part : FIRST)).join('').length}\r\n`
        for (const [i, part] of parts.entries()) {
          if (i % 2 === 1) holes.push({at: text.length, kind: part[0]!, range: Number(part.slice(1)), operation})
          text += i % 2 === 0 ? part : FIRST
        }
        text += '\r\n'
      }
    }
  }
  const bytes = Buffer.from(text, 'latin1')
  return () => {
    let [current, share, counted] = [-1, 0, 0]
    for (const {at, kind, range, operation} of holes) {
      if (operation !== current) [current, share, counted] = [operation, Math.random(), count()]
      let number = kind === 'I' ? counted : Math.floor((kind === 'K' ? share : Math.random()) * range)
      for (let i = FIRST.length - 1; i > 0; i--, number = Math.floor(number / 10)) bytes[at + i] = ZERO + (number % 10)
    }
    return bytes
  }
}
