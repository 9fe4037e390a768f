/** An RDB file cannot hold kv's search indexes, so `kv export` writes the commands that create them beside it. */
import {writeFile} from 'node:fs/promises'

function quoted(word: string): string {
  const escaped = word.replace(/[^ !#-[\]-~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)
  return /^[^ '\\]+$/.test(escaped) ? word : `"${escaped}"`
}

/** Returns sentences for the operator. The file has one command on each line, as redis-cli reads them. */
export async function writeIndexCommands(rdbPath: string, commands: readonly (readonly string[])[]): Promise<string[]> {
  if (commands.length === 0) return []
  const path = `${rdbPath}.indexes`
  await writeFile(path, commands.map((words) => `${words.map(quoted).join(' ')}\n`).join(''))
  return [`The file has no search indexes. After loading it, create them with: redis-cli < ${path}`]
}
