/** Turns the words of a data command into a request. */
import {evalRequest} from '../cli/exec/script-file.ts'
import {movableKey} from '../client/commands/command.ts'
import type {Word} from '../cli/input/command-line.ts'
import type {Request} from './cluster-session.ts'

/** Expands `eval @limit.lua key , argument` to an EVAL of that file. No Lua script begins with `@`. Errors: E_USAGE. */
export async function withScriptFile(words: readonly Word[]): Promise<readonly Word[]> {
  const [name, file, ...rest] = words
  if (name!.text.toLowerCase() !== 'eval' || !file?.text.startsWith('@')) return words
  const request = await evalRequest(
    file.text.slice(1),
    rest.map(({bytes}) => bytes),
  )
  return request.map((bytes) => ({bytes, text: bytes.toString(), isQuoted: true}))
}

/** `firstKey`: number of the word that is the key; 0: it has no fixed place, or there is none. */
export function requestOf(words: readonly Word[], firstKey: number): Request {
  const args = words.map(({bytes}) => bytes)
  return {words: args, key: firstKey > 0 ? args[firstKey] : movableKey(args)}
}
