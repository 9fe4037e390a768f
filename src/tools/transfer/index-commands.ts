/** An RDB file cannot hold kv's search indexes, so `kv export` writes the commands that create them beside it. */
import {writeFile} from 'node:fs/promises'
import {quoteWord} from '../../resp/quote.ts'

/**
 * Returns sentences for the operator. The words are bytes, as Latin-1. The file has one command on each line, which
 * redis-cli and `kv repl` read alike.
 */
export async function writeIndexCommands(rdbPath: string, commands: readonly (readonly string[])[]): Promise<string[]> {
  if (commands.length === 0) return []
  const path = `${rdbPath}.indexes`
  const lines = commands.map((words) => words.map((word) => quoteWord(Buffer.from(word, 'latin1'))).join(' '))
  await writeFile(path, `${lines.join('\n')}\n`)
  return [`The file has no search indexes. After loading it, create them with: redis-cli < ${path}`]
}
